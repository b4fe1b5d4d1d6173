// Directories as people have them: the log on a disk of its own or behind a link, a data directory
// with files of others in it. A member starts with each, keeps its data there, and deletes nothing.
// A log that is lost is missed from the first start on.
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
import { tmpdir } from 'node:os'
import path from 'node:path'
import { afterAll, beforeAll, expect, test } from 'vitest'
import { migrateMember } from '../../../src/data/snapshot/migrate.js'
import { systemClock } from '../../../src/platform/clock.js'
import { systemFiles } from '../../../src/platform/files.js'
import { connected } from '../../connection/connecting.js'
import { startEmbedded } from '../../support/embedded.js'

let parent = ''
beforeAll(async () => {
  parent = await mkdtemp(path.join(tmpdir(), 'directories-'))
})
afterAll(() => rm(parent, { recursive: true, force: true }))

interface Found {
  /** In the data directory; a name ending in a slash is a directory. */
  data?: readonly string[]
  wal?: readonly string[]
  /** Given as --wal-dir, seen from the data directory. */
  walDir?: string
  /** The directory `wal` is behind a link of this name. */
  link?: string
}

const found: [name: string, found: Found][] = [
  ['a log at the top of a disk', { wal: ['lost+found/', 'notes.txt'], walDir: '../wal' }],
  ['a log behind a link', { wal: [], link: 'link', walDir: '../link' }],
  ['a slash at the end of the log directory', { walDir: '../wal/' }],
  ['a log in the data directory itself', { data: ['wal/'], walDir: 'wal' }],
  ['a home', { data: ['.bashrc', '.ssh/'] }],
  ['files of an image', { data: ['version.txt', 'fixtures/peer/'] }],
  ['a log directory made beforehand', { data: ['member/wal/'] }],
  ['other files where the member keeps its own', { data: ['member/x', 'member/wal/y'] }],
]

async function make(dir: string, names: readonly string[] = []): Promise<void> {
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

for (const [name, { data, wal, walDir, link }] of found) {
  test(`a member starts with ${name}`, async () => {
    const place = await mkdtemp(path.join(parent, 'place-'))
    const dataDir = path.join(place, 'data')
    if (data !== undefined) await make(dataDir, data)
    if (wal !== undefined) await make(path.join(place, 'wal'), wal)
    if (link !== undefined) await symlink('wal', path.join(place, link))
    const config = walDir === undefined ? {} : { walDir: `${dataDir}/${walDir}` }
    const server = await startEmbedded({ dataDir, config })
    await put(server.endpoint)
    await server.restart()
    await using client = await connected(server.endpoint)
    expect((await client.kv.range({ key: Buffer.from('k') })).count).toBe('1')
    await client.close()
    await server.stop()
    const left = await readdir(place, { recursive: true })
    const before = [
      ...(data ?? []).map((each) => `data/${each}`),
      ...(wal ?? []).map((each) => `wal/${each}`),
    ]
    expect(left).toEqual(expect.arrayContaining(before.map((each) => each.replace(/\/$/, ''))))
  })
}

test('a member that has lost its only log does not start empty', async () => {
  const dataDir = path.join(parent, 'lost')
  const server = await startEmbedded({ dataDir })
  await put(server.endpoint)
  await server.server.kill()
  const wal = path.join(dataDir, 'member/wal')
  for (const name of await readdir(wal)) await rm(path.join(wal, name))
  const lost = `data-dir "${dataDir}" was in use before, but its log in ${wal} is missing`
  await expect(startEmbedded({ dataDir })).rejects.toThrow(lost)
  await rm(wal, { recursive: true })
  await expect(startEmbedded({ dataDir })).rejects.toThrow(lost)
})

test('a database from before the newest snapshot is refused in the words of etcd', async () => {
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

test('a member goes on without .snap files, which etcd no longer writes from 3.8 on', async () => {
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

test('the directory of a newer etcd is refused in the words of etcd, and stays as it is', async () => {
  await using server = await startEmbedded()
  await put(server.endpoint)
  await server.stop()
  const { dataDir, dbFile } = server
  const parts = { files: systemFiles, clock: systemClock }
  await migrateMember(dataDir, { target: { major: 3, minor: 8 }, force: true }, parts)
  const before = await readFile(dbFile)
  await expect(startEmbedded({ dataDir })).rejects.toThrow('version "3.8.0" is not supported')
  expect(await readFile(dbFile)).toEqual(before)
})
