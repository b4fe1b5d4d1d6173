// Runs every command against an endpoint where nothing listens. A request without a deadline would
// wait forever, and could write to whichever server starts there later.
import { writeFile } from 'node:fs/promises'
import path from 'node:path'
import { beforeAll, test, vi } from 'vitest'
import { run } from '../support/cli/run.js'
import { suiteDir } from '../support/disks/test-dirs.js'
import { cases } from './command-cases.js'

/** These commands run until they are stopped or their condition holds, so they outlast outages. */
const waitingCommand =
  /^(watch|wait|ui|lock|elect|make-mirror|(mirror|backup) follow|lease keep-alive e10$)/

vi.setConfig({ maxConcurrency: cases.length })

const dir = suiteDir()

beforeAll(async () => {
  await writeFile(path.join(dir, 'access.json'), '{"users":{},"roles":{}}')
  await writeFile(path.join(dir, 'app.jsonl'), '{"key":"/app/a","value":"1"}\n')
})

test.concurrent.for(cases.filter(({ line }) => !waitingCommand.test(line)))(
  '$line fails after its timeout',
  async ({ line, stdin = '' }, { expect }) => {
    const flags = `--command-timeout 10ms --dial-timeout 10ms --endpoints SELF`
    const argv = `${flags} ${line.replace(' --endpoints OTHER', '')}`
      .split(' ')
      .map((arg) => arg.replace(/SELF|OTHER/, 'unix://DIR/$&').replace('DIR', dir))
    const { code, stderr } = await run(argv, { connection: 'real', stdin })
    expect(code, stderr).not.toBe(0)
    expect(code, stderr).not.toBe(128)
  },
)
