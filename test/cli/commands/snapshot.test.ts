// Tests `snapshot save` and `snapshot restore`: their arguments, output and exit codes, and what
// they leave on disk.
import { execFileSync } from 'node:child_process'
import { createHash } from 'node:crypto'
import { cp, mkdir, readdir, readFile, rm, stat, symlink, writeFile } from 'node:fs/promises'
import path from 'node:path'
import { Writable } from 'node:stream'
import { beforeEach, expect, test } from 'vitest'
import { ConnectionError } from '../../../src/connection/errors.js'
import { systemFiles } from '../../../src/platform/files/files.js'
import { type DeepPartial, SnapshotResponse } from '../../../src/protocol/etcd/gen/rpc.js'
import { EtcdError } from '../../../src/protocol/etcd/rpc-errors.js'
import { RpcError, Status } from '../../../src/protocol/grpc/status.js'
import { memberId } from '../../../src/storage/initial-cluster.js'
import { liveRun } from '../../support/cli/live-run.js'
import { lastLine, run } from '../../support/cli/run.js'
import { connected, failure } from '../../support/clients/connecting.js'
import { FakeFiles } from '../../support/disks/fake-files.js'
import { testDir } from '../../support/disks/test-dirs.js'
import { startCuttingProxy } from '../../support/network/cutting-proxy.js'
import { startEmbedded } from '../../support/servers/embedded.js'
import {
  installedClusterVersion,
  isEtcdSince,
  needsSnapshotTool,
  runSnapshotTool,
} from '../../support/servers/etcd-version.js'
import { describeWithEtcd, startRealEtcd } from '../../support/servers/real-etcd.js'
import { runTsctl } from '../../support/servers/server-process.js'
import { readContents } from '../../support/storage/bbolt-databases.js'
import { recordedFile } from '../../support/storage/snapshot-files.js'
import { seededRandom } from '../../support/values/seeded-random.js'

let dir: string
let file: string
beforeEach(() => {
  dir = testDir()
  file = path.join(dir, 'snap.db')
})

const database = Buffer.alloc(4096, 'page')
const digest = createHash('sha256').update(database).digest()
const chunks: DeepPartial<SnapshotResponse>[] = [
  { blob: database.subarray(0, 4000), remaining_bytes: '96' },
  { blob: database.subarray(4000), remaining_bytes: '0' },
  { blob: digest },
]

/** Returns a fake connection that streams these responses and then fails or ends. */
function fakeSnapshotConnection(responses: DeepPartial<SnapshotResponse>[], failure?: Error) {
  const callOptions: unknown[] = []
  const snapshot = async function* (options: unknown) {
    callOptions.push(options)
    for (const response of responses) yield SnapshotResponse.fromPartial(response)
    if (failure !== undefined) throw failure
  }
  return { asked: callOptions, connection: () => ({ snapshot }) }
}

test('under the name etcdctl, `s` stands for save, and `st` still for status', async () => {
  const options = { ...fakeSnapshotConnection(chunks), program: 'etcdctl' } as const
  expect((await run(['snapshot', 's', file], options)).code).toBe(0)
  expect(await readFile(file)).toEqual(Buffer.concat([database, digest]))
  const status = await run(['snapshot', 'status', recordedFile], options)
  expect(await run(['snapshot', 'st', recordedFile], options)).toMatchObject({
    code: 0,
    stdout: status.stdout,
  })
})

test.each([
  ['tsctl', 1],
  ['etcdutl', 0],
] as const)('under the name %s, `s` does not overwrite a snapshot', async (program, code) => {
  await cp(recordedFile, file)
  const result = await run(['snapshot', 's', file], { ...fakeSnapshotConnection(chunks), program })
  expect(result.code).toBe(code)
  expect((await readFile(file)).equals(await readFile(recordedFile))).toBe(true)
})

test('save does not replace a device or a pipe with a file', async () => {
  execFileSync('mkfifo', [file])
  const result = await run(['snapshot', 'save', file], fakeSnapshotConnection(chunks))
  const advice = `to write into a pipe or device, use: snapshot save - > ${file}`
  expect(result).toMatchObject({
    code: 5,
    stderr: `Error: ${file} is not a regular file, and saving would replace it with one; ${advice}\n`,
  })
  expect((await stat(file)).isFIFO()).toBe(true)
})

test.each([[[]], [['a', 'b']]])('rejects snapshot save %j', async (args) => {
  const result = await run(['snapshot', 'save', ...args])
  expect(result.code).toBe(128)
  expect(lastLine(result)).toBe('Error: snapshot save expects one argument <filename>')
})

test('under the name etcdctl, save rejects more than one endpoint', async () => {
  const result = await run(['snapshot', 'save', file, '--endpoints=a:1,b:2'], {
    program: 'etcdctl',
  })
  expect(result).toMatchObject({ code: 5, dialled: [] })
  expect(lastLine(result)).toBe(
    'Error: snapshot must be requested to one selected node, not multiple [a:1 b:2]',
  )
})

test('save replaces the previous file with the received bytes, readable only by the owner', async () => {
  await writeFile(file, 'the one before')
  const { connection } = fakeSnapshotConnection(chunks)
  const result = await run(['snapshot', 'save', file], { connection })
  expect(result).toMatchObject({ code: 0, stderr: '' })
  expect(result.stdout.toString()).toBe(`Snapshot saved at ${file}\n`)
  expect((await readFile(file)).equals(Buffer.concat([database, digest]))).toBe(true)
  expect((await stat(file)).mode & 0o777).toBe(0o600)
  expect(await readdir(dir)).toEqual(['snap.db'])
})

test('save prints the server version if the server sends it', async () => {
  const { connection } = fakeSnapshotConnection(
    chunks.map((chunk) => ({ ...chunk, version: '3.6.0' })),
  )
  const result = await run(['snapshot', 'save', file], { connection })
  expect(result.stdout.toString()).toBe(`Snapshot saved at ${file}\nServer version 3.6.0\n`)
})

test.each([
  [[], undefined],
  [['--command-timeout=3s'], 3000],
])('save with the flags %j uses the deadline %j', async (flags, deadlineMs) => {
  const { connection, asked: callOptions } = fakeSnapshotConnection(chunks)
  await run(['snapshot', 'save', file, ...flags], { connection })
  expect(callOptions).toMatchObject([deadlineMs === undefined ? {} : { deadlineMs }])
  expect(Object.keys(callOptions[0] as object).includes('deadlineMs')).toBe(
    deadlineMs !== undefined,
  )
})

const permissionError = new RpcError(Status.permissionDenied, 'etcdserver: permission denied')

test.each([
  ['no digest', [{ blob: database }], undefined, 'sha256 checksum not found [bytes: 4096]'],
  [
    'a broken stream',
    chunks.slice(0, 1),
    new RpcError(Status.unavailable, 'connection lost'),
    'rpc error: code = Unavailable desc = connection lost',
  ],
  [
    'a permission error, which other commands print in the short form',
    [],
    new EtcdError('permissionDenied', { cause: permissionError }),
    'rpc error: code = PermissionDenied desc = etcdserver: permission denied',
  ],
])(
  'save exits with 5 and keeps the previous file on %s',
  async (_what, responses, failure, message) => {
    await writeFile(file, 'the one before')
    const { connection } = fakeSnapshotConnection(responses, failure)
    const result = await run(['snapshot', 'save', file], { connection })
    expect(result.code).toBe(5)
    expect(lastLine(result)).toBe(`Error: ${message}`)
    expect(await readFile(file, 'utf8')).toBe('the one before')
    expect(await readdir(dir)).toEqual(['snap.db'])
  },
)

test('save names the path if its directory does not exist', async () => {
  const { connection } = fakeSnapshotConnection(chunks)
  const missing = path.join(dir, 'no', 'snap.db')
  const result = await run(['snapshot', 'save', missing], { connection })
  expect(result.code).toBe(5)
  expect(lastLine(result)).toBe(
    `Error: could not open ${missing}.part (open ${missing}.part: no such file or directory)`,
  )
})

test.each([
  ['EACCES', 'permission denied'],
  ['EROFS', 'read-only file system'],
  ['EPERM', 'operation not permitted'],
])('save reports an unwritable directory (%s) as etcdctl does', async (code, reason) => {
  const refused = Object.assign(new Error(`${code}: refused`), { code })
  const files = { ...systemFiles, open: () => Promise.reject(refused) }
  await writeFile(file, 'the one before')
  const { connection } = fakeSnapshotConnection(chunks)
  const result = await run(['snapshot', 'save', file], { connection, files })
  expect(result.code).toBe(5)
  // etcdctl 3.4 prints this for a read-only mount, an immutable directory and a missing permission.
  expect(lastLine(result)).toBe(`Error: could not open ${file}.part (open ${file}.part: ${reason})`)
  expect(await readFile(file, 'utf8')).toBe('the one before')
  expect(await readdir(dir)).toEqual(['snap.db'])
})

/**
 * Targets that cannot be written after `makeObstacles` has run, each with its error message. `$`
 * stands for the target path.
 */
const impossibleTargets: [target: string, message: string][] = [
  ['file/snap.db', 'could not open $.part (open $.part: not a directory)'],
  ['file/', 'could not open $.part (open $.part: not a directory)'],
  ['directory', 'could not rename $.part to $ (rename $.part $: file exists)'],
  ['full', 'could not rename $.part to $ (rename $.part $: file exists)'],
  ['occupied', 'could not open $.part (open $.part: is a directory)'],
  [`${'n'.repeat(300)}`, 'could not open $.part (open $.part: file name too long)'],
  ['loop/snap.db', 'could not open $.part (open $.part: too many levels of symbolic links)'],
]

async function makeObstacles(): Promise<void> {
  await writeFile(path.join(dir, 'file'), 'a file')
  for (const name of ['directory', 'full/part', 'occupied.part']) {
    await mkdir(path.join(dir, name), { recursive: true })
  }
  await symlink('loop', path.join(dir, 'loop'))
}

const obstacles = ['directory', 'file', 'full', 'loop', 'occupied.part']

test.each(impossibleTargets)(
  'save to %s fails and leaves no file behind',
  async (name, message) => {
    await makeObstacles()
    const target = `${dir}/${name}`
    const result = await run(['snapshot', 'save', target], fakeSnapshotConnection(chunks))
    expect(result.code).toBe(5)
    expect(lastLine(result)).toBe(`Error: ${message.replaceAll('$', target)}`)
    expect((await readdir(dir)).sort()).toEqual(obstacles)
    expect(await readdir(path.join(dir, 'full'))).toEqual(['part'])
  },
)

test.each([[], ['--from', recordedFile]])(
  'save rejects a directory as the target before reading anything',
  async (...from) => {
    const result = await run(['snapshot', 'save', `${dir}/`, ...from])
    const name = path.join(dir, 'snapshot.db')
    const hint = `${dir}/ is a folder; specify a file name, such as ${name}\n`
    const reason = `(rename ${dir}/.part ${dir}/: file exists)`
    const stderr = `${hint}Error: could not rename ${dir}/.part to ${dir}/ ${reason}\n`
    expect(result).toMatchObject({ code: 5, stderr })
    expect(await readdir(dir)).toEqual([])
  },
)

test('save exits with 5 for a rejected password, and with 128 for a bad TLS file', async () => {
  const failing = (error: Error) => () => {
    throw error
  }
  const argv = ['snapshot', 'save', file]
  const refused = await run(argv, { connection: failing(new ConnectionError('refused')) })
  expect(refused.code).toBe(5)
  const bad = new ConnectionError('open x', { exitCode: 128 })
  expect((await run(argv, { connection: failing(bad) })).code).toBe(128)
})

test('save - writes the snapshot to stdout and its message to stderr', async () => {
  const { connection } = fakeSnapshotConnection(chunks)
  const result = await run(['snapshot', 'save', '-'], { connection })
  expect(result).toMatchObject({ code: 0, stderr: 'Snapshot saved at -\n' })
  expect(result.stdout.equals(Buffer.concat([database, digest]))).toBe(true)
  const truncated = await run(
    ['snapshot', 'save', '-'],
    fakeSnapshotConnection([{ blob: database }]),
  )
  expect(truncated.code).toBe(5)
  const failure = Object.assign(new Error('write'), { code: 'ENOSPC' })
  const stdout = new Writable({ write: (_chunk, _encoding, done) => done(failure) })
  expect(await run(['snapshot', 'save', '-'], { connection, stdout })).toMatchObject({
    code: 6,
    stderr: 'Error: write to standard output: no space left on device\n',
  })
})

test('save reports a full disk and removes the partial file', async () => {
  const files = new FakeFiles({ random: seededRandom(1) })
  files.spaceBytes = 1024
  const { connection } = fakeSnapshotConnection(chunks)
  const result = await run(['snapshot', 'save', '/snap.db'], { connection, files })
  expect(result.code).toBe(5)
  expect(lastLine(result)).toBe(
    'Error: could not write snapshot: write /snap.db.part: no space left on device',
  )
  expect(await files.list('/')).toEqual([])
})

test('save --from names the cause of a failure, and leaves no file', async () => {
  const source = path.join(dir, 'source.db')
  await writeFile(source, 'not a snapshot')
  const result = await run(['snapshot', 'save', file, '--from', source])
  expect([result.code, lastLine(result)]).toEqual([1, expect.stringContaining(source)])
  expect(await readdir(dir)).toEqual(['source.db'])
})

test('save removes the partial file if the connection breaks midway', async () => {
  await using server = await startEmbedded()
  await using connection = await connected(server.endpoint)
  await connection.kv.put({ key: Buffer.from('k'), value: Buffer.alloc(1_000_000, 'v') })
  const target = { host: '127.0.0.1', port: server.port }
  await using proxy = await startCuttingProxy({ target, nextLimitBytes: () => 300_000 })
  await writeFile(file, 'the one before')
  const argv = ['snapshot', 'save', file, `--endpoints=127.0.0.1:${proxy.port}`]
  const result = await run(argv, { connection: 'real' })
  expect(result.code).toBe(5)
  expect(lastLine(result)).toMatch(/^Error: rpc error: code = Unavailable desc = /)
  expect(await readFile(file, 'utf8')).toBe('the one before')
  expect(await readdir(dir)).toEqual(['snap.db'])
})

const restore = (...argv: string[]) => run(['snapshot', 'restore', ...argv])

test.each([
  [[], 128, 'snapshot restore requires exactly one argument'],
  [['a', 'b'], 128, 'snapshot restore requires exactly one argument'],
  [['a', '--bump-revision=1'], 128, '--mark-compacted required if --revision-bump > 0'],
  [['a', '--mark-compacted'], 128, '--mark-compacted required if --revision-bump > 0'],
  [['a', '--name=n'], 1, `couldn't find local name "n" in the initial cluster configuration`],
  [['/nosuch.db'], 1, 'open /nosuch.db: no such file or directory'],
  [['package.json'], 1, 'snapshot missing hash but --skip-hash-check=false'],
  [[recordedFile, '--data-dir=src'], 1, 'data-dir "src" not empty or could not be read'],
  [[recordedFile, '--wal-dir=src'], 1, 'wal-dir "src" exists'],
])('rejects restore %j', async (argv, code, message) => {
  const result = await restore(...argv)
  expect(result).toMatchObject({ code, dialled: [] })
  expect(lastLine(result)).toBe(`Error: ${message}`)
})

test.each([
  [['a', '--name=n'], 'list this member'],
  [['package.json'], 'package.json '],
  [[recordedFile, '--data-dir=src'], 'choose a new --data-dir'],
])('the hint of restore %j has a label on a terminal, but not in a pipe', async (argv, start) => {
  const onTerminal = await run(['snapshot', 'restore', ...argv], { terminal: { columns: 80 } })
  expect(onTerminal.stderr).toContain(`Hint: ${start}`)
  expect((await restore(...argv)).stderr).toMatch(new RegExp(`^${start}`))
})

const pair = 'a=http://10.0.0.1:1,b=http://10.0.0.2:1'

test.each([
  [
    ['--name=b'],
    'in --initial-cluster: b=http://localhost:2380',
    '--initial-cluster=b=http://localhost:2380',
  ],
  [
    ['--name=b', `--initial-cluster=${pair}`],
    'add --initial-advertise-peer-urls http://10.0.0.2:1',
    '--initial-advertise-peer-urls=http://10.0.0.2:1',
  ],
  [
    [`--initial-cluster=${pair}`, '--initial-advertise-peer-urls=http://10.0.0.2:1'],
    'set --name',
    '--name=b',
  ],
])('restore with only %j names the flag that is missing', async (flags, hint, missing) => {
  const argv = [recordedFile, `--data-dir=${path.join(dir, 'data')}`, ...flags]
  expect((await restore(...argv)).stderr).toContain(hint)
  expect((await restore(...argv, missing)).code).toBe(0)
})

test.each(['a member', 'only lost+found'])(
  'restore into a directory with %s suggests --replace',
  async (content) => {
    const argv = [recordedFile, `--data-dir=${path.join(dir, 'data')}`]
    if (content === 'a member') await restore(...argv)
    else await mkdir(path.join(dir, 'data', 'lost+found'), { recursive: true })
    const { stderr } = await restore(...argv)
    expect(stderr).toMatch(/add --replace\nError: data-dir/)
    if (stderr.includes('--initial-cluster'))
      argv.push('--initial-cluster=default=http://localhost:2380')
    expect((await restore(...argv, '--replace')).code).toBe(0)
  },
)

test('restore accepts every flag and prints nothing', async () => {
  const [dataDir, walDir] = [path.join(dir, 'data'), path.join(dir, 'wal')]
  const result = await restore(
    recordedFile,
    ...['--name=b', '--initial-cluster=a=http://10.0.0.1:1,b=http://10.0.0.2:1'],
    ...['--initial-advertise-peer-urls=http://10.0.0.2:1', '--initial-cluster-token=t'],
    ...[`--data-dir=${dataDir}`, `--wal-dir=${walDir}`, '--initial-memory-map-size=0'],
    ...['--bump-revision=1000', '--mark-compacted'],
  )
  expect(result).toMatchObject({ code: 0, stdout: Buffer.alloc(0), stderr: '' })
  expect(await readdir(walDir)).toEqual(['0000000000000000-0000000000000000.wal'])
  const { members } = await readContents(path.join(dataDir, 'member/snap/db'))
  const ids = ['http://10.0.0.1:1', 'http://10.0.0.2:1'].map((url) => memberId([url], 't'))
  expect(members?.map(([key]) => key).sort()).toEqual(ids.map((id) => id.toString(16)).sort())
  const hash = await run(['snapshot', 'hashkv', path.join(dataDir, 'member/snap/db'), '-w', 'json'])
  expect(JSON.parse(String(hash.stdout))).toMatchObject({ compactRevision: 1117 })
})

test('restoring a database copy without a digest needs --skip-hash-check', async () => {
  const copy = path.join(dir, 'db')
  await writeFile(copy, (await readFile(recordedFile)).subarray(0, -32))
  const argv = [copy, `--data-dir=${path.join(dir, 'data')}`]
  expect((await restore(...argv)).code).toBe(1)
  expect((await restore(...argv, '--skip-hash-check')).code).toBe(0)
})

test('restore fails on a full disk and leaves nothing behind', async () => {
  const files = new FakeFiles({ random: seededRandom(1) })
  const handle = await files.open('/s', 'create')
  await handle.write([await readFile(recordedFile)], 0)
  files.spaceBytes = 20_000
  const argv = ['snapshot', 'restore', '/s', '--data-dir=/data']
  const result = await run(argv, { files })
  expect(result.code).toBe(1)
  expect(lastLine(result)).toBe(
    'Error: could not restore /s (write /data: no space left on device)',
  )
  expect(await files.list('/')).toEqual(['s'])
})

test('the restore command from the tutorials creates a directory that a server starts from', async () => {
  await cp(recordedFile, path.join(dir, 'snapshot.db'))
  const restored = await runTsctl(['snapshot', 'restore', 'snapshot.db'], { cwd: dir })
  expect(restored).toEqual({ code: 0, stdout: '', stderr: '' })
  expect((await readdir(dir)).sort()).toEqual(['default.etcd', 'snapshot.db'])
  await using server = await startEmbedded({ dataDir: path.join(dir, 'default.etcd') })
  await using connection = await connected(server.endpoint)
  const { kvs } = await connection.kv.range({ key: Buffer.from('key/059') })
  expect(String(kvs[0]?.value)).toBe('later 19')
})

describeWithEtcd('snapshots of a real etcd', () => {
  test('etcdctl prints the same errors for unwritable targets', async () => {
    await using etcd = await startRealEtcd()
    for (const [name, message] of impossibleTargets) {
      await makeObstacles()
      const target = `${dir}/${name}`
      const failed = await failure(etcd.etcdctl(['snapshot', 'save', target]))
      expect(failed).toMatchObject({ code: 5 })
      const { stderr } = failed as Error & { stderr: string }
      const said = stderr.trimEnd().split('\n').at(-1)
      expect(said).toBe(`Error: ${message.replaceAll('$', target)}`)
      await rm(path.join(dir, 'loop'))
    }
  })

  test("etcd's tool reads the file that save writes", needsSnapshotTool, async () => {
    await using etcd = await startRealEtcd()
    await etcd.etcdctl(['put', 'k'], 'v'.repeat(1_000_000))
    // A new member writes its storage version a few seconds after its start.
    if (isEtcdSince('3.6')) {
      await expect
        .poll(() => etcd.etcdctl(['endpoint', 'status', '-w', 'json']))
        .toContain(`"storageVersion":"${installedClusterVersion}"`)
    }
    const argv = ['snapshot', 'save', file, `--endpoints=${etcd.endpoint}`]
    const live = liveRun(argv, {}, { isTerminal: true })
    expect(await live.code).toBe(0)
    const version = isEtcdSince('3.6') ? `Server version ${installedClusterVersion}\n` : ''
    expect(live.stdout()).toBe(`Snapshot saved at ${file}\n${version}`)
    const status = JSON.parse(await runSnapshotTool(['status', file, '-w', 'json']))
    expect(status).toMatchObject({ revision: 2, totalKey: expect.any(Number) })
  })
})
