// Tests the conditions that prevent a server from starting. Each must produce one clear log line
// and exit code 1, and leave nothing half done. Also tests a clean shutdown on a signal. The real
// command is run wherever process behavior matters.

import { spawnSync } from 'node:child_process'
import { mkdir, open, readdir, rm, writeFile } from 'node:fs/promises'
import net from 'node:net'
import { tmpdir } from 'node:os'
import { beforeEach, describe, expect, test } from 'vitest'
import { run } from '../support/cli/run.js'
import { connected, failure } from '../support/clients/connecting.js'
import { testDir } from '../support/disks/test-dirs.js'
import { programArgv } from '../support/programs/program.js'
import { repetitions } from '../support/runner/repetitions.js'
import { needsLinux, skipWhen } from '../support/runner/skipping.js'
import { startEmbedded } from '../support/servers/embedded.js'
import { runTsctl, startServerProcess } from '../support/servers/server-process.js'

let dir: string
beforeEach(() => {
  dir = testDir()
})

const listen = '--listen-client-urls=http://127.0.0.1:0'
const serverArgs = (flags: readonly string[]) => [
  ...['server', '--log-level=error', listen, '--listen-peer-urls=', `--data-dir=${dir}/data`],
  ...flags,
]
const serveAsProcess = (...flags: string[]) => runTsctl(serverArgs(flags))

async function serveInProcess(...flags: string[]) {
  const { code, stdout, stderr } = await run(serverArgs(flags))
  return { code, stdout: String(stdout), stderr }
}

const serve = repetitions({ always: serveInProcess, all: serveAsProcess })

/** Asserts exit code 1, a single log line on standard error, and empty standard output. */
function expectOneLine(result: { code: number; stdout: string; stderr: string }, error: RegExp) {
  expect(result).toMatchObject({ code: 1, stdout: '' })
  expect(JSON.parse(result.stderr)).toMatchObject({
    level: 'fatal',
    msg: 'bootstrap failed',
    error: expect.stringMatching(error),
  })
}

const canMount = (): boolean =>
  spawnSync('unshare', ['-m', 'mount', '-t', 'tmpfs', 'tmpfs', tmpdir()]).status === 0

async function createFilledDataDir(): Promise<string> {
  const dataDir = `${dir}/data`
  const server = await startEmbedded({ dataDir })
  await using client = await connected(server.endpoint)
  const keys = Array.from({ length: 50 }, (_, at) => Buffer.from(`k${at}`))
  await Promise.all(keys.map((key) => client.kv.put({ key })))
  await server.stop()
  return dataDir
}

describe('the server does not start', () => {
  test('on a port that is in use', async () => {
    const portHolder = net.createServer()
    await new Promise<void>((resolve) => portHolder.listen(0, '127.0.0.1', resolve))
    const { port } = portHolder.address() as net.AddressInfo
    const result = await serveAsProcess(`--listen-client-urls=http://127.0.0.1:${port}`)
    const problem = `listen tcp 127.0.0.1:${port}: bind: address already in use`
    expectOneLine(result, new RegExp(`${problem}; ss -ltnp 'sport = :${port}' shows`))
    portHolder.close()
  })

  test('if the data directory cannot be created', needsLinux, async () => {
    const result = await serve('--data-dir=/sys/tsctl')
    expectOneLine(result, /\/sys\/tsctl.*: (permission denied|operation not permitted|read-only)/)
  })

  const needsMount = skipWhen(!canMount(), 'only root may mount a small file system')
  test('on a read-only file system, and reports that', needsMount, async () => {
    // The mount exists only in the namespace of this one process.
    const mount = `mount -t tmpfs -o ro tmpfs ${dir} && exec "$@"`
    const command = [...programArgv(), 'server', `--data-dir=${dir}/data`]
    const { status, stderr } = spawnSync('unshare', ['-m', 'sh', '-c', mount, 'sh', ...command])
    expect(status).toBe(1)
    expect(String(stderr)).toMatch(/"error":"cannot create directory .*read-only file system/)
  })

  test('if the data directory path is a file', async () => {
    await writeFile(`${dir}/data`, 'a file')
    expectOneLine(await serve(), /.*data/)
  })

  test('in a directory with foreign contents', async () => {
    await mkdir(`${dir}/data/proxy`, { recursive: true })
    expectOneLine(await serve(), /.*proxy/)
    expect(await readdir(`${dir}/data`)).toEqual(['proxy'])
  })

  test('on a directory that is in use', async () => {
    await using running = await startServerProcess([`--data-dir=${dir}/data`])
    expectOneLine(await serve(), new RegExp(`.*in use by process ${running.pid}`))
  })

  test('if the initial cluster lacks its name, unless its log already lists the members', async () => {
    const dataDir = `${dir}/data`
    const config = { name: 'renamed', initialCluster: 'm1=http://127.0.0.1:2380' }
    const message = `couldn't find local name "renamed" in the initial cluster configuration`
    await expect(startEmbedded({ dataDir, config })).rejects.toThrow(message)
    expect(await readdir(dir)).toEqual([])
    await createFilledDataDir()
    const server = await startEmbedded({ dataDir, config })
    await using client = await connected(server.endpoint)
    const { members } = await client.cluster.memberList({})
    expect(members).toMatchObject([{ name: 'renamed' }])
    await server.stop()
  })

  test('with a damaged WAL, and reports the offset of the damage', async () => {
    const dataDir = await createFilledDataDir()
    const walDir = `${dataDir}/member/wal`
    const [name = ''] = (await readdir(walDir)).filter((each) => each.endsWith('.wal'))
    const file = await open(`${walDir}/${name}`, 'r+')
    await file.write(Buffer.from([0xff, 0xff, 0xff, 0xff]), 0, 4, 600)
    await file.close()
    expectOneLine(
      await serve(),
      new RegExp(`^wal .*${name} is damaged at byte \\d+ .*, expected .*`),
    )
  })

  test('with a damaged database', async () => {
    const dataDir = await createFilledDataDir()
    const file = await open(`${dataDir}/member/snap/db`, 'r+')
    await file.write(Buffer.alloc(8192, 0xff), 0, 8192, 0)
    await file.close()
    expectOneLine(await serve(), /.*snap\/db/)
  })

  test('if the WAL exists but the database is missing', async () => {
    const dataDir = await createFilledDataDir()
    await rm(`${dataDir}/member/snap/db`)
    expectOneLine(await serve(), /^data-dir .* has a WAL, but .*snap\/db is missing$/)
  })

  test('if the database exists but the WAL is missing', async () => {
    const dataDir = await createFilledDataDir()
    await rm(`${dataDir}/member/wal`, { recursive: true })
    expectOneLine(await serve(), /^data-dir .* has data, but there is no WAL in .*wal$/)
  })

  test.each([
    ['--listen-client-urls=ftp://127.0.0.1:0'],
    ['--listen-client-urls=http://127.0.0.1'],
    ['--election-timeout=100'],
    ['--election-timeout=60000'],
    ['--initial-cluster-state=old'],
  ])('with an invalid flag: %s', async (flag) => {
    const result = await serve(flag)
    expect(result.code).not.toBe(0)
    expect(result.stdout).toBe('')
    // As in etcd, a flag that cannot be parsed is reported in plain text.
    expect(result.stderr).toMatch(result.code === 2 ? /^Error: / : /"msg":"failed to verify flags"/)
    expect(await readdir(dir)).toEqual([])
  })
})

test('a failed start closes everything and unlocks the data directory', async () => {
  const dataDir = await createFilledDataDir()
  const portHolder = net.createServer()
  await new Promise<void>((resolve) => portHolder.listen(0, '127.0.0.1', resolve))
  const { port } = portHolder.address() as net.AddressInfo
  const config = { listenClientUrls: [`http://127.0.0.1:${port}`] }
  expect((await failure(startEmbedded({ dataDir, config }))).message).toMatch(
    /address already in use/,
  )
  portHolder.close()
  const server = await startEmbedded({ dataDir })
  await using client = await connected(server.endpoint)
  expect((await client.kv.range({ key: Buffer.from('k49') })).count).toBe('1')
  await server.stop()
})

test.each(['SIGTERM', 'SIGINT'] as const)(
  '%s stops the server cleanly, with all data in the database',
  async (signal) => {
    const server = await startServerProcess([`--data-dir=${dir}/data`])
    await using client = await connected(server.endpoint)
    await client.kv.put({ key: Buffer.from('k'), value: Buffer.from('v') })
    // An open watch does not prevent the server from stopping.
    const controller = new AbortController()
    const watch = client.watch({ key: Buffer.from('k') }, controller)[Symbol.asyncIterator]()
    await watch.next()
    const next = watch.next()
    expect(await server.stop(signal)).toBe(0)
    controller.abort()
    expect(await next).toMatchObject({ done: true })
    const snaps = await readdir(`${dir}/data/member/snap`)
    expect(snaps).toContain('db')
    expect(snaps.some((name) => name.endsWith('.snap'))).toBe(true)
    expect(await readdir(`${dir}/data/member`)).not.toContain('tsctl.lock')
  },
)
