// Tests a bulk change that receives a signal in a script, where no stream is a terminal.
import { expect, test } from 'vitest'
import { formatNumber } from '../../../../src/platform/plural.js'
import { beforeWrites } from '../../../support/cli/before-writes.js'
import { type LiveRun, liveRun } from '../../../support/cli/live-run.js'
import { createTsctl } from '../../../support/cli/tsctl.js'
import { suiteServer } from '../../../support/servers/suite-server.js'

const server = suiteServer()

const tsctl = createTsctl({ server })

/** These keys need more transactions than can be in flight. */
const total = 3000
const lines = Array.from({ length: total }, (_, at) => `{"key":"k${at}","value":"v"}\n`).join('')

const countKeys = async (prefix: string): Promise<number> =>
  Number((await tsctl.summary('get', prefix, '--prefix', '--count-only')).slice('0 | '.length))

/** Runs a command. `signal` arrives when the first transaction that writes is being sent. */
async function runWithSignal(args: readonly string[], signal?: NodeJS.Signals) {
  const command: LiveRun = liveRun(['--endpoints', server.endpoint, ...args], undefined, {
    connect: beforeWrites(() => signal && command.interrupt(signal)),
  })
  command.type(lines)
  command.endInput()
  return { code: await command.code, stderr: command.stderr() }
}

test.each([
  { line: 'import - --to-prefix new/', signal: 'SIGTERM', prefix: 'new/' },
  { line: 'copy old/ new/', signal: 'SIGINT', prefix: 'new/' },
  { line: 'del old/ --prefix --where value=v --yes', signal: 'SIGTERM', prefix: 'old/' },
] as const)('$line says how far it got before $signal', async ({ line, signal, prefix }) => {
  await tsctl('del new/ --prefix --yes')
  await runWithSignal(['import', '-', '--to-prefix', 'old/'])
  const countBefore = await countKeys(prefix)
  const countChanged = async () => Math.abs((await countKeys(prefix)) - countBefore)
  const result = await runWithSignal(line.split(' '), signal)
  const progress = `${formatNumber(await countChanged())} of 3,000 changes`
  expect(result).toEqual({
    code: 5,
    stderr: `Error: interrupted after ${progress}; run the command again to finish\n`,
  })
  expect(await runWithSignal(line.split(' '))).toEqual({ code: 0, stderr: '' })
  expect(await countChanged()).toBe(total)
})
