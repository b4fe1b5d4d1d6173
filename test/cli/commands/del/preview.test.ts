// What del would delete: --dry-run, and the question on a terminal.
import { PassThrough } from 'node:stream'
import { afterAll, beforeAll, expect, test } from 'vitest'
import { main } from '../../../../src/cli/main.js'
import { systemClock } from '../../../../src/platform/clock.js'
import { systemFiles } from '../../../../src/platform/files.js'
import { systemRandom } from '../../../../src/platform/random.js'
import { type Embedded, startEmbedded } from '../../../support/embedded.js'
import { liveTsctl } from '../../framework/live-tsctl.js'

let server: Embedded
beforeAll(async () => {
  server = await startEmbedded({ storage: 'memory' })
})
afterAll(() => server[Symbol.asyncDispose]())

const tsctl = liveTsctl(() => server)

test('del --dry-run prints the keys and leaves them', async () => {
  await tsctl('put', 'd/1', '1')
  await tsctl('put', 'd/2', '2')
  expect(await tsctl('del', 'd/', '--prefix', '--dry-run')).toBe('0 | d/1\nd/2')
  expect(await tsctl('del', 'd/', '--prefix')).toBe('0 | 2')
})

/** On a terminal, where `answer` is typed. */
async function typed(words: string[], answer: string, program: 'tsctl' | 'etcdctl' = 'tsctl') {
  const terminal = () => Object.assign(new PassThrough(), { isTTY: true })
  const [stdin, stdout, stderr] = [terminal(), terminal(), terminal()]
  stdin.write(answer)
  const code = await main(words, {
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
  return { code, asked: `${stderr.read() ?? ''}` }
}

test('on a terminal del asks before many keys go; in a script and as etcdctl it does not', async () => {
  const words = ['del', 'many/', '--prefix']
  const fill = async () => {
    const puts = Array.from({ length: 101 }, (_, i) => ['--then', `put many/${i} 1`]).flat()
    expect(await tsctl('txn', ...puts)).toMatch(/^0 /)
  }
  await fill()
  const refused = await typed(words, 'no\n')
  expect(refused.code).toBe(7)
  expect(refused.asked).toMatch(/ {2}many\/0\n[\s\S]*and 91 more\nDelete these 101 keys of 127/)
  expect((await typed(words, 'y\n')).code).toBe(0)
  expect(await tsctl('get', 'many/', '--prefix', '--keys-only')).toBe('0')
  await fill()
  expect(await typed(words, '', 'etcdctl')).toEqual({ code: 0, asked: '' })
  await fill()
  expect(await tsctl(...words)).toBe('0 | 101')
  expect((await typed(['del', '', '--prefix'], 'n\n')).asked).toMatch(/EVERY key \(\d+\)/)
})
