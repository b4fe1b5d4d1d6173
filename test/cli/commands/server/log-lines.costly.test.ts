// Tests the server log as it is read by log collectors and by scripts that wait for an etcd
// message. Standard output and standard error form one stream here, as they do in containers,
// terminals and journals.
import { spawn } from 'node:child_process'
import { createInterface } from 'node:readline'
import { expect, test } from 'vitest'
import { testDir } from '../../../support/disks/test-dirs.js'
import { programArgv } from '../../../support/programs/program.js'
import { startServerProcess } from '../../../support/servers/server-process.js'

type Line = Readonly<Record<string, unknown>>

/** Starts a server, stops it once it serves clients, and returns all its log lines. */
async function runToEnd(flags: readonly string[]): Promise<{ lines: Line[]; code: number | null }> {
  const command = [...programArgv(), 'server', ...flags]
  // Both streams go to the same pipe.
  const child = spawn('sh', ['-c', 'exec "$0" "$@" 2>&1', ...command], {
    env: {},
    stdio: ['ignore', 'pipe', 'inherit'],
  })
  const ended = new Promise<number | null>((resolve) => child.on('close', resolve))
  const lines: Line[] = []
  for await (const text of createInterface({ input: child.stdout })) {
    const line: Line = JSON.parse(text)
    lines.push(line)
    if (String(line.msg).startsWith('serving client traffic')) child.kill('SIGTERM')
  }
  return { lines, code: await ended }
}

const freePortFlags = ['--listen-client-urls=http://127.0.0.1:0', '--listen-peer-urls=']

/** The messages that the log must contain, in this order. */
const expectedMessages = [
  /^--max-snapshots is deprecated in 3\.6 and will be decommissioned in 3\.8\.$/,
  /^raft\.node: \w+ elected leader \w+ at term 2$/,
  /^published local member to cluster through raft$/,
  /^ready to serve client requests$/,
  /^serving client traffic insecurely; this is strongly discouraged!$/,
  /^received signal; shutting down$/,
  /^closed etcd server$/,
]

test('every line is JSON, the configuration comes first, and the messages match etcd', async () => {
  const dir = testDir()
  const flags = [
    ...freePortFlags,
    `--data-dir=${dir}/m`,
    '--snapshot-count=77',
    '--max-snapshots=3',
  ]
  const { lines, code } = await runToEnd(flags)
  expect(code).toBe(0)
  expect(lines[0]).toMatchObject({
    level: 'info',
    msg: 'starting an etcd server',
    'etcd-version': '3.7.4',
    'member-initialized': false,
    'snapshot-count': 77,
    'election-timeout': '1s',
    'data-dir': `${dir}/m`,
    'listen-client-urls': ['http://127.0.0.1:0'],
  })
  for (const line of lines) expect(line.caller).toMatch(/^[\w.]{4,}$/)
  const positions = expectedMessages.map((msg) =>
    lines.findIndex((line) => msg.test(String(line.msg))),
  )
  expect(positions).toEqual(positions.filter((index) => index >= 0).sort((a, b) => a - b))
  expect((await runToEnd(flags)).lines[0]).toMatchObject({ 'member-initialized': true })
})

test('an error that stops the server is logged last, at the fatal level', async () => {
  await using other = await startServerProcess([])
  const flags = [`--listen-client-urls=http://${other.endpoint}`, '--listen-peer-urls=']
  const { lines, code } = await runToEnd([...flags, `--data-dir=${testDir()}`, '--log-level=fatal'])
  expect(code).toBe(1)
  expect(lines).toMatchObject([
    { level: 'fatal', error: expect.stringContaining('address already in use') },
  ])
})
