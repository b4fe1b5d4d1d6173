// These tests check that output is colored on a terminal, but not with NO_COLOR, with --color never
// or when invoked as etcdctl. Color is never the only carrier of information.
import { beforeAll, expect, test } from 'vitest'
import { run } from '../../../support/cli/run.js'
import { frozenClock } from '../../../support/clocks/timeout-clocks.js'
import { suiteServer } from '../../../support/servers/suite-server.js'

const server = suiteServer()
beforeAll(async () => {
  await terminalOutput(['put', '/app/db/host', '1'])
  await terminalOutput(['put', '/app/mode', 'live'])
  await terminalOutput(['put', '/app/mode', 'test'])
})

async function terminalOutput(args: string[], env = {}, program: 'tsctl' | 'etcdctl' = 'tsctl') {
  const fullEnv = { ETCDCTL_ENDPOINTS: server.endpoint, ...env }
  const options = { env: fullEnv, terminal: { columns: 100 }, program, clock: frozenClock }
  const got = await run(args, { connection: 'real', ...options })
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
  [['doctor'], ['\x1b[32mNo problems']],
  [['doctor', '--all'], ['\x1b[32mok      \x1b[39m leader']],
  [['status'], ['\x1b[32mhealthy\x1b[39m ', '\x1b[32m1 of 1 members healthy']],
  [['endpoint', 'health'], ['is \x1b[32mhealthy\x1b[39m: ']],
])('%j is colored unless color is disabled', async (args, parts) => {
  const colored = await terminalOutput(args)
  for (const part of parts) expect(colored).toContain(part)
  for (const env of [{ NO_COLOR: '1' }, { ETCDCTL_COLOR: 'never' }]) {
    expect(await terminalOutput(args, env)).not.toContain('\x1b')
  }
})

test('the error prefix is red only for an interactive tsctl user with color enabled', async () => {
  const errorOutput = async (
    args: string[],
    extraEnv = {},
    program: 'tsctl' | 'etcdctl' = 'tsctl',
  ) => {
    const env = { ETCDCTL_ENDPOINTS: server.endpoint, TERM: 'xterm', ...extraEnv }
    const options = { env, connection: 'real' as const, terminal: { columns: 80 }, program }
    return (await run(['get', 'a', ...args], options)).stderr
  }
  const red = '\x1b[31mError:\x1b[39m '
  expect(await errorOutput(['--nonsense'])).toContain(red)
  expect(await errorOutput(['--rev=99'])).toContain(red)
  expect(await errorOutput(['--rev=99', '--color=never'])).toMatch(/^Error: /m)
  expect(await errorOutput(['--rev=99'], { NO_COLOR: '1' })).toMatch(/^Error: /m)
  expect(await errorOutput(['--rev=99'], {}, 'etcdctl')).toMatch(/^Error: /m)
})

const etcdctlLines = ['endpoint health', 'member list -w table']
const ownLines = ['status', 'ls /app -w table']

test.each([
  ['tsctl', 'pipe', { FORCE_COLOR: '1' }, ownLines],
  ['tsctl', 'pipe', { FORCE_COLOR: 'false' }, []],
  ['tsctl', 'terminal', { FORCE_COLOR: 'false' }, []],
  ['tsctl', 'terminal', { FORCE_COLOR: '1', TERM: 'dumb' }, [...etcdctlLines, ...ownLines]],
  ['etcdctl', 'terminal', {}, []],
  ['etcdctl', 'terminal', { FORCE_COLOR: '1' }, []],
  ['etcdctl', 'pipe', { ETCDCTL_COLOR: 'always', NO_COLOR: '1' }, [...etcdctlLines, ...ownLines]],
] as const)('%s in a %s with %j colors %j', async (program, output, variables, expected) => {
  const env = { ETCDCTL_ENDPOINTS: server.endpoint, ...variables }
  const terminal = output === 'terminal' ? { columns: 200 } : undefined
  const colored = []
  for (const line of [...etcdctlLines, ...ownLines]) {
    const got = await run(line.split(' '), { env, connection: 'real', terminal, program })
    expect(got.code).toBe(0)
    if (`${got.stdout}${got.stderr}`.includes('\x1b')) colored.push(line)
  }
  expect(colored).toEqual(expected)
})

test('FORCE_COLOR leaves the names of `ls` unchanged in a pipe, unlike --color', async () => {
  const env = { ETCDCTL_ENDPOINTS: server.endpoint, FORCE_COLOR: '1' }
  const list = async (...flags: string[]) =>
    `${(await run(['ls', '/app', ...flags], { env, connection: 'real' })).stdout}`
  expect(await list()).toBe('db/\nmode\n')
  expect(await list('--color=always')).toContain('\x1b[1mdb/')
})
