// Tests that docs/reference/exit-codes.md lists the exit codes that the source names, and that the
// built program exits as the page says.
import { readFileSync } from 'node:fs'
import { expect, test } from 'vitest'
import { ExitCode } from '../../src/platform/process/exit-codes.js'
import { needsBash } from '../support/programs/system-programs.js'
import { repetitions } from '../support/runner/repetitions.js'
import { recordTranscripts } from './transcript.js'

const unreachable = '--endpoints unix:missing.sock --command-timeout 100ms --dial-timeout 100ms'

/** The type makes a new exit code need an example. */
const examples: Readonly<Record<keyof typeof ExitCode, readonly string[]>> = {
  success: ['get missing'],
  failure: [`get a ${unreachable}`, 'get a --unknown'],
  noConnection: [`get a --user ann:secret ${unreachable}`, 'lease keep-alive --once 1'],
  invalidServerFlag: ['server --unknown'],
  invalidInput: ['txn'],
  unsupportedValue: ['get a -w unknown'],
  interrupted: ['watch a --rev 1', `snapshot save a.db ${unreachable}`],
  // Standard output is open only for reading.
  ioFailure: ['get a 1</dev/null'],
  conditionNotMet: ['put a 2 --if-absent'],
  invalidArguments: ['get', 'get a --cacert missing.crt'],
}

test('the page has a row for each named exit code, and no other', () => {
  const page = readFileSync(new URL('../../docs/reference/exit-codes.md', import.meta.url), 'utf8')
  const documented = [...page.matchAll(/^\| (\d+) \|/gm)].map(([, code]) => Number(code))
  expect(documented).toEqual([...new Set(Object.values(ExitCode))])
})

test('the built program exits with the documented codes', needsBash, async () => {
  const cases = Object.entries(ExitCode).flatMap(([name, code]) => {
    const all = examples[name as keyof typeof ExitCode]
    return repetitions({ always: all.slice(0, 1), all }).map((args) => ({
      line: `(tsctl ${args}) &>/dev/null; echo $?`,
      code,
    }))
  })
  const setup = ['tsctl put a 1', 'tsctl compaction 2']
  const [, ...printed] = await recordTranscripts([setup, ...cases.map(({ line }) => [line])])
  expect(printed).toEqual(cases.map(({ line, code }) => `$ ${line}\n${code}\n`))
})
