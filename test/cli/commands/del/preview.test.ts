// Tests the previews of what `del` would delete: --dry-run, and the confirmation prompt on a
// terminal.
import { PassThrough } from 'node:stream'
import { expect, test } from 'vitest'
import { main } from '../../../../src/cli/main.js'
import { systemFiles } from '../../../../src/platform/files/files.js'
import { systemRandom } from '../../../../src/platform/random.js'
import { systemClock } from '../../../../src/platform/time/clock.js'
import { createTsctl } from '../../../support/cli/tsctl.js'
import { suiteServer } from '../../../support/servers/suite-server.js'

const server = suiteServer()

const tsctl = createTsctl({ server })

test('del --dry-run prints the keys without deleting them', async () => {
  await tsctl('put d/1 1')
  await tsctl('put d/2 2')
  expect(await tsctl.summary('del d/ --prefix --dry-run')).toBe('0 | d/1\nd/2')
  expect(await tsctl.summary('del d/ --prefix')).toBe('0 | 2')
})

/** Runs a command on a fake terminal, on which the user types `reply`. */
async function runOnTerminal(
  args: string[],
  reply: string,
  program: 'tsctl' | 'etcdctl' = 'tsctl',
) {
  const terminal = () => Object.assign(new PassThrough(), { isTTY: true })
  const [stdin, stdout, stderr] = [terminal(), terminal(), terminal()]
  stdin.write(reply)
  const code = await main(args, {
    stdin,
    stdout,
    stderr,
    program,
    env: { ETCDCTL_ENDPOINTS: server.endpoint, ETCDCTL_COMMAND_TIMEOUT: '60s' },
    clock: systemClock,
    random: systemRandom,
    files: systemFiles,
    onInterrupt: () => () => undefined,
    stayAwake: () => () => undefined,
  })
  return { code, asked: `${stderr.read(stderr.readableLength) ?? ''}` }
}

test('del prompts before deleting many keys on a terminal, but not in a script or as etcdctl', async () => {
  const args = ['del', 'many/', '--prefix']
  const fill = async () => {
    const puts = Array.from({ length: 101 }, (_, i) => ['--then', `put many/${i} 1`]).flat()
    expect(await tsctl.summary('txn', ...puts)).toMatch(/^0 /)
  }
  await fill()
  const declined = await runOnTerminal(args, 'no\n')
  expect(declined.code).toBe(7)
  expect(declined.asked).toMatch(/ {2}many\/0\n[\s\S]*and 91 more\nDelete these 101 keys of 127/)
  expect((await runOnTerminal(args, 'y\n')).code).toBe(0)
  expect(await tsctl.summary('get many/ --prefix --keys-only')).toBe('0')
  await fill()
  expect(await runOnTerminal(args, '', 'etcdctl')).toEqual({ code: 0, asked: '' })
  await fill()
  expect(await tsctl.summary(args)).toBe('0 | 101')
  expect((await runOnTerminal(['del', '', '--prefix'], 'n\n')).asked).toMatch(/EVERY key \(\d+\)/)
})
