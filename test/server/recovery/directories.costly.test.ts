// Tests the directory layouts that occur in practice: a WAL on its own disk or behind a symlink,
// and a data directory that contains unrelated files. A member must start with each, keep its data
// there and delete nothing. A lost WAL must be detected at any time after the first start.
import {
  copyFile,
  mkdir,
  mkdtemp,
  readdir,
  readFile,
  rm,
  symlink,
  writeFile,
} from 'node:fs/promises'
import path from 'node:path'
import { expect, test } from 'vitest'
import { migrateMember } from '../../../src/data/snapshot/member/migrate.js'
import { systemFiles } from '../../../src/platform/files/files.js'
import { systemClock } from '../../../src/platform/time/clock.js'
import { connected } from '../../support/clients/connecting.js'
import { suiteDir } from '../../support/disks/test-dirs.js'
import { startEmbedded } from '../../support/servers/embedded.js'

const parent = suiteDir()

interface Layout {
  /** The entries of the data directory. A name that ends in a slash is a directory. */
  data?: readonly string[]
  wal?: readonly string[]
  /** The value of --wal-dir, relative to the data directory. */
  walDir?: string
  /** The name of a symlink to the directory `wal`. */
  link?: string
}

const layouts: [name: string, found: Layout][] = [
  ['a log at the top of a disk', { wal: ['lost+found/', 'notes.txt'], walDir: '../wal' }],
  ['a log behind a link', { wal: [], link: 'link', walDir: '../link' }],
  ['a slash at the end of the log directory', { walDir: '../wal/' }],
  ['a log in the data directory itself', { data: ['wal/'], walDir: 'wal' }],
  ['a home directory as its data directory', { data: ['.bashrc', '.ssh/'] }],
  ['files from a container image', { data: ['version.txt', 'fixtures/peer/'] }],
  ['a log directory made beforehand', { data: ['member/wal/'] }],
  ['unrelated files in the member directory', { data: ['member/x', 'member/wal/y'] }],
]

async function createEntries(dir: string, names: readonly string[] = []): Promise<void> {
  await mkdir(dir, { recursive: true })
  for (const name of names) {
    await mkdir(path.join(dir, path.dirname(`${name}.`)), { recursive: true })
    if (!name.endsWith('/')) await writeFile(path.join(dir, name), 'of others')
  }
}

const put = async (endpoint: string) => {
  await using client = await connected(endpoint)
  await client.kv.put({ key: Buffer.from('k') })
}

for (const [name, { data, wal, walDir, link }] of layouts) {
  test(`a member starts with ${name}`, async () => {
    const baseDir = await mkdtemp(path.join(parent, 'place-'))
    const dataDir = path.join(baseDir, 'data')
    if (data !== undefined) await createEntries(dataDir, data)
    if (wal !== undefined) await createEntries(path.join(baseDir, 'wal'), wal)
    if (link !== undefined) await symlink('wal', path.join(baseDir, link))
    const config = walDir === undefined ? {} : { walDir: `${dataDir}/${walDir}` }
    const server = await startEmbedded({ dataDir, config })
    await put(server.endpoint)
    await server.restart()
    await using client = await connected(server.endpoint)
    expect((await client.kv.range({ key: Buffer.from('k') })).count).toBe('1')
    await client.close()
    await server.stop()
    const remaining = await readdir(baseDir, { recursive: true })
    const before = [
      ...(data ?? []).map((each) => `data/${each}`),
      ...(wal ?? []).map((each) => `wal/${each}`),
    ]
    expect(remaining).toEqual(expect.arrayContaining(before.map((each) => each.replace(/\/$/, ''))))
  })
}

test('a member that has lost its WAL fails to start instead of starting empty', async () => {
  const dataDir = path.join(parent, 'lost')
  const server = await startEmbedded({ dataDir })
  await put(server.endpoint)
  await server.server.kill()
  const wal = path.join(dataDir, 'member/wal')
  for (const name of await readdir(wal)) await rm(path.join(wal, name))
  const lostWalMessage = `data-dir "${dataDir}" was in use before, but its WAL in ${wal} is missing`
  await expect(startEmbedded({ dataDir })).rejects.toThrow(lostWalMessage)
  await rm(wal, { recursive: true })
  await expect(startEmbedded({ dataDir })).rejects.toThrow(lostWalMessage)
})

test('a database older than the newest snapshot is rejected with the error message of etcd', async () => {
  const dataDir = path.join(parent, 'older')
  const server = await startEmbedded({ dataDir })
  const old = path.join(parent, 'older.db')
  await server.stop()
  await copyFile(server.dbFile, old)
  await server.restart()
  await put(server.endpoint)
  await server.stop()
  await copyFile(old, server.dbFile)
  await expect(startEmbedded({ dataDir })).rejects.toThrow(
    "failed to find database snapshot file (snap: snapshot file doesn't exist)",
  )
})

test('a member restarts without .snap files, which etcd no longer writes as of 3.8', async () => {
  await using server = await startEmbedded({ config: { snapshotCount: 5 } })
  const { dbFile, endpoint } = server
  for (let at = 0; at < 20; at++) await put(endpoint)
  await server.stop()
  const snapDir = path.dirname(dbFile)
  const snapFiles = (await readdir(snapDir)).filter((name) => name.endsWith('.snap'))
  expect(snapFiles).not.toEqual([])
  for (const name of snapFiles) await rm(path.join(snapDir, name))
  await server.restart()
  await using client = await connected(endpoint)
  const [kv] = (await client.kv.range({ key: Buffer.from('k') })).kvs
  expect(kv?.version).toBe('20')
  expect((await client.cluster.memberList({})).members).toHaveLength(1)
})

test('the directory of a newer etcd is rejected with the error message of etcd and left unchanged', async () => {
  await using server = await startEmbedded()
  await put(server.endpoint)
  await server.stop()
  const { dataDir, dbFile } = server
  const deps = { files: systemFiles, clock: systemClock }
  await migrateMember(dataDir, { target: { major: 3, minor: 8 }, force: true }, deps)
  const before = await readFile(dbFile)
  await expect(startEmbedded({ dataDir })).rejects.toThrow('version "3.8.0" is not supported')
  expect(await readFile(dbFile)).toEqual(before)
})
