// Tests encoding and decoding of `.snap` files, and which file is selected when a directory
// contains several.
import { expect, test } from 'vitest'
import { silentLog } from '../../src/platform/log.js'
import { CorruptionError } from '../../src/storage/errors.js'
import {
  decodeSnapFile,
  encodeSnapshot,
  purgeSnapFiles,
  readNewestSnapFile,
  type SnapFile,
  setSnapFileAside,
  snapFileName,
  toRaftSnapshot,
  writeSnapFile,
} from '../../src/storage/snap-file.js'
import { FakeFiles } from '../support/disks/fake-files.js'
import { seededRandom } from '../support/values/seeded-random.js'

const encodeSnapFile = (snap: SnapFile): Buffer => encodeSnapshot(toRaftSnapshot(snap))

const dir = '/snap'
const ids = [1n, 0xb39767d7bb8680en, 0xffff_ffff_ffff_fffdn] as const

const fullSnapshot: SnapFile = {
  index: 2 ** 40,
  term: 7,
  confState: {
    voters: [ids[0], ids[1]],
    learners: [ids[2]],
    voters_outgoing: [],
    learners_next: [],
    auto_leave: false,
  },
  tree: {
    members: [
      {
        id: ids[0],
        peerUrls: ['http://a:2380', 'unix://b:1'],
        isLearner: false,
        attributes: { name: 'näme "1"', clientUrls: ['http://a:2379'] },
      },
      { id: ids[1], peerUrls: ['http://c:2380'], isLearner: false },
      {
        id: ids[2],
        peerUrls: [],
        isLearner: true,
        attributes: { name: '', clientUrls: [] },
      },
    ],
    removedIds: [0x8000_0000_0000_0001n],
    version: '3.4.0',
  },
}

const at = (index: number, term = 1): SnapFile => ({
  ...fullSnapshot,
  index,
  term,
  tree: { members: [], removedIds: [] },
})

async function createDisk(seed = 3) {
  const files = new FakeFiles({ random: seededRandom(seed) })
  await files.makeDir(dir)
  await files.syncDir('/')
  return { files, options: { files, log: silentLog } }
}

async function rewriteFile(files: FakeFiles, name: string, edit: (content: Buffer) => Buffer) {
  const content = edit(await files.readFile(`${dir}/${name}`))
  await files.remove(`${dir}/${name}`)
  const handle = await files.open(`${dir}/${name}`, 'create')
  await handle.write([content], 0)
  await handle.close()
}

test('64-bit IDs, names and URLs round-trip', () => {
  expect(decodeSnapFile('f', encodeSnapFile(fullSnapshot))).toEqual(fullSnapshot)
})

test('the v2 store tree contains the nodes that etcd expects, but no watchers or statistics', () => {
  const text = encodeSnapFile(fullSnapshot).toString()
  expect(text).toContain('"Path":"/0/members/b39767d7bb8680e/raftAttributes","CreatedIndex":0,')
  expect(text).toContain('"Value":"{\\"peerURLs\\":[\\"http://c:2380\\"]}","Children":null}')
  expect(text).toContain('"Value":"{\\"peerURLs\\":[],\\"isLearner\\":true}","Children":null}')
  expect(text).toContain('"1":{"Path":"/1",')
  expect(text).not.toContain('WatcherHub')
  expect(encodeSnapFile(at(5)).toString()).not.toContain('removed_members')
})

test('the file name has the term before the index', () => {
  expect(snapFileName({ term: 2, index: 0x1234 })).toBe('0000000000000002-0000000000001234.snap')
})

test('detects a flipped bit at any position', () => {
  const intact = encodeSnapFile(at(5))
  for (let position = 0; position < intact.length; position++) {
    const damaged = Buffer.from(intact)
    damaged[position] = (damaged[position] ?? 0) ^ (1 << (position % 8))
    // The last byte of the encoded checksum has four unused bits.
    if (position === 5) expect(decodeSnapFile('f', damaged)).toEqual(at(5))
    else expect(() => decodeSnapFile('f', damaged), `${position}`).toThrow(CorruptionError)
  }
})

test('detects truncation at any length', () => {
  const intact = encodeSnapFile(at(5))
  for (let length = 0; length < intact.length; length++) {
    expect(() => decodeSnapFile('f', intact.subarray(0, length))).toThrow(CorruptionError)
  }
})

test('a file survives a crash immediately after it is written', async () => {
  for (let seed = 0; seed < 20; seed++) {
    const { files, options } = await createDisk(seed)
    await writeSnapFile(dir, fullSnapshot, options)
    files.crash()
    expect(await files.list(dir)).toEqual([snapFileName(fullSnapshot)])
    expect(await readNewestSnapFile(dir, () => true, options)).toEqual(fullSnapshot)
  }
})

test('after a power failure at any step, the file is either complete or absent', async () => {
  for (let seed = 0; seed < 80; seed++) {
    const { files, options } = await createDisk(seed)
    files.powerFailsAfter(seed % 8)
    await writeSnapFile(dir, fullSnapshot, options).catch(() => {})
    files.crash()
    const found = await readNewestSnapFile(dir, () => true, { ...options, onDamaged: expect.fail })
    expect([undefined, fullSnapshot]).toContainEqual(found)
  }
})

test('selects the last file in name order that the WAL has a record of', async () => {
  const { options } = await createDisk()
  for (const snap of [at(900, 1), at(20, 2), at(30, 2)]) await writeSnapFile(dir, snap, options)
  expect(await readNewestSnapFile(dir, () => true, options)).toMatchObject({ term: 2, index: 30 })
  const isInWal = ({ index }: { index: number }) => index !== 30
  expect(await readNewestSnapFile(dir, isInWal, options)).toMatchObject({ term: 2, index: 20 })
  expect(await readNewestSnapFile(dir, () => false, options)).toBeUndefined()
})

test('renames corrupt files to .broken and falls back to an older file', async () => {
  const { files, options } = await createDisk()
  for (const snap of [at(10), at(20), at(30)]) await writeSnapFile(dir, snap, options)
  await rewriteFile(files, snapFileName(at(30)), (content) => content.subarray(0, 50))
  await rewriteFile(files, snapFileName(at(20)), () => Buffer.alloc(0))
  const damaged: string[] = []
  const reading = { ...options, onDamaged: (file: string) => damaged.push(file) }
  expect(await readNewestSnapFile(dir, () => true, reading)).toMatchObject({ index: 10 })
  for (const file of damaged) await setSnapFileAside(file, options)
  expect(await files.list(dir)).toEqual([
    snapFileName(at(10)),
    `${snapFileName(at(20))}.broken`,
    `${snapFileName(at(30))}.broken`,
  ])
})

test('purging keeps five snapshot files and removes superseded databases', async () => {
  const { files, options } = await createDisk()
  for (let index = 1; index <= 7; index++) await writeSnapFile(dir, at(index), options)
  for (const name of ['0000000000000006.snap.db', '0000000000000007.snap.db', 'db']) {
    await (await files.open(`${dir}/${name}`, 'create')).close()
  }
  await purgeSnapFiles(dir, options)
  expect(await files.list(dir)).toEqual(
    [
      ...[3, 4, 5, 6].map((index) => snapFileName(at(index))),
      '0000000000000007.snap.db',
      snapFileName(at(7)),
      'db',
    ].sort(),
  )
})
