// Colours: on a terminal, off with NO_COLOR, with --color never and for etcdctl, and never the only
// sign.
import { afterAll, beforeAll, expect, test } from 'vitest'
import { type Embedded, startEmbedded } from '../../support/embedded.js'
import { run } from '../framework/run.js'

let server: Embedded
beforeAll(async () => {
  server = await startEmbedded({ storage: 'memory' })
  await shown(['put', '/app/db/host', '1'])
  await shown(['put', '/app/mode', 'live'])
  await shown(['put', '/app/mode', 'test'])
})
afterAll(() => server[Symbol.asyncDispose]())

async function shown(words: string[], env = {}, program: 'tsctl' | 'etcdctl' = 'tsctl') {
  const around = { ETCDCTL_ENDPOINTS: server.endpoint, ...env }
  const terminal = { columns: 100 }
  const got = await run(words, { env: around, connection: 'real', terminal, program })
  return `${got.stdout}`
}

test.each<[string[], string[]]>([
  [
    ['ls', '/app'],
    ['\x1b[1mdb/\x1b[22m\n', 'mode\n'],
  ],
  [
    ['diff', '/app', '--from', '3'],
    ['\x1b[36m~\x1b[39m /app/mode', '\x1b[31m-live', '\x1b[32m+test'],
  ],
  [['copy', '/app', '/new', '--dry-run'], ['\x1b[32m+\x1b[39m /new/mode']],
  [
    ['history', '/app/mode', '--diff'],
    ['\x1b[31m-live', '\x1b[32m+test'],
  ],
  [['doctor'], ['\x1b[32mok      \x1b[39m leader']],
  [['status'], ['\x1b[32mhealthy\x1b[39m ', '\x1b[32m1 of 1 members healthy']],
  [['endpoint', 'health'], ['is \x1b[32mhealthy\x1b[39m: ']],
])('%j', async (words, parts) => {
  const colored = await shown(words)
  for (const part of parts) expect(colored).toContain(part)
  for (const env of [{ NO_COLOR: '1' }, { ETCDCTL_COLOR: 'never' }]) {
    expect(await shown(words, env)).not.toContain('\x1b')
  }
})

test('an error begins in red, for a person alone', async () => {
  const failed = async (words: string[], more = {}, program: 'tsctl' | 'etcdctl' = 'tsctl') => {
    const env = { ETCDCTL_ENDPOINTS: server.endpoint, TERM: 'xterm', ...more }
    const around = { env, connection: 'real' as const, terminal: { columns: 80 }, program }
    return (await run(['get', 'a', ...words], around)).stderr
  }
  const red = '\x1b[31mError:\x1b[39m '
  expect(await failed(['--nonsense'])).toContain(red)
  expect(await failed(['--rev=99'])).toContain(red)
  expect(await failed(['--rev=99', '--color=never'])).toMatch(/^Error: /m)
  expect(await failed(['--rev=99'], { NO_COLOR: '1' })).toMatch(/^Error: /m)
  expect(await failed(['--rev=99'], {}, 'etcdctl')).toMatch(/^Error: /m)
})

test('what etcdctl prints has none', async () => {
  expect(await shown(['endpoint', 'health'], {}, 'etcdctl')).toMatch(/^127.* is healthy: success/)
})
