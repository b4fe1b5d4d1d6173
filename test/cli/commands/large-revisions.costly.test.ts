// Tests revisions around 2^53, which a restore with a very large --bump-revision leads to.
import { writeFile } from 'node:fs/promises'
import { expect, test } from 'vitest'
import { Store } from '../../../src/storage/mvcc/store.js'
import { encodeRevision } from '../../../src/storage/schema.js'
import { run } from '../../support/cli/run.js'
import { createTsctl } from '../../support/cli/tsctl.js'
import { temporaryDir } from '../../support/disks/temporary-dir.js'
import { startEmbedded } from '../../support/servers/embedded.js'
import { needsEtcd, startRealEtcd } from '../../support/servers/real-etcd.js'
import { database, record, snapshotOf } from '../../support/storage/snapshot-files.js'

const max = Number.MAX_SAFE_INTEGER
const tooLarge = { code: 1, stderr: expect.stringContaining('is above 2^53 - 1') }

/** Writes a snapshot with the key k, whose last record has this revision and value. */
async function writeBumped(file, revision, value = Buffer.alloc(0)) {
  const key = encodeRevision(0, 0)
  key.writeBigInt64BE(revision)
  await writeFile(file, await snapshotOf(database([record(2, 'k', '1'), { key, value }])))
}

async function restore(dir, revision) {
  await writeBumped(dir.file('s.db'), revision)
  const args = ['snapshot', 'restore', dir.file('s.db'), '--data-dir', dir.file('data')]
  expect((await run(args)).code).toBe(0)
  return dir.file('data')
}

test('formats print them exactly, and computations refuse them', needsEtcd, async () => {
  await using dir = temporaryDir()
  await using etcd = await startRealEtcd({
    flags: [`--data-dir=${await restore(dir, BigInt(max))}`],
  })
  const tsctl = createTsctl({ server: etcd })
  for (const key of ['a', 'b']) await tsctl(`put ${key} 1`)
  const revision = 2n ** 53n + 1n
  for (const command of ['get b', `watch b --rev ${revision} --count 1`]) {
    for (const format of ['table', 'csv', 'jsonl', 'yaml', 'markdown']) {
      const { shown } = await tsctl(`${command} -w ${format} --columns createRevision,modRevision`)
      expect(shown.match(/"?\d{16}"?/g), shown).toEqual([`${revision}`, `${revision}`])
    }
  }
  for (const line of ['history b', 'watch b --initial', `backup follow ${dir.file('backup')}`])
    expect(await tsctl(line)).toMatchObject(tooLarge)
  // The last record is then a deletion, whose value has no revision.
  for (const line of ['del a', `compaction ${revision}`, `snapshot save ${dir.file('big.db')}`])
    expect((await tsctl(line)).code).toBe(0)
  for (const line of ['ls --from', `snapshot restore --data-dir ${dir.file('new')}`])
    expect(await tsctl(`${line} ${dir.file('big.db')}`)).toMatchObject(tooLarge)
})

test('at the limit, the server refuses writes, but reads, saves and restarts', async () => {
  await using dir = temporaryDir()
  await using server = await startEmbedded({ dataDir: await restore(dir, BigInt(max - 1)) })
  const tsctl = createTsctl({ server })
  expect((await tsctl('put k 2')).code).toBe(0)
  await server.restart()
  for (const line of ['put k 3', 'del k', 'put k 3 --if-value 2'])
    expect(await tsctl(line)).toMatchObject(tooLarge)
  expect((await tsctl(`snapshot save ${dir.file('new.db')}`)).code).toBe(0)
  for (const source of ['', ` --from ${dir.file('new.db')}`])
    expect((await tsctl(`get k --columns value,modRevision${source}`)).shown).toBe(`2\t${max}\n`)
})

test('writes that a log already has beyond the limit are kept, in a valid order', () => {
  const store = new Store()
  store.skipTo(max - 1)
  for (const value of ['1', '2', '3']) {
    const txn = store.begin()
    txn.put(Buffer.from('k'), Buffer.from(value), 0n)
    txn.end()
  }
  expect([...store.records()].map(({ main, sub }) => [main, sub])).toEqual(
    [0, 1, 2].map((sub) => [max, sub]),
  )
  expect(`${store.get(Buffer.from('k')).value}`).toBe('3')
})

test.each(['snapshot status', 'get k --from'])(
  '%s tells a large revision from damage',
  async (line) => {
    await using dir = temporaryDir()
    const read = () => run([...line.split(' '), dir.file('s.db')])
    await writeBumped(dir.file('s.db'), 2n ** 60n)
    expect(await read()).toMatchObject(tooLarge)
    await writeBumped(dir.file('s.db'), 2n ** 60n, record(3, 'k', '2').value)
    expect((await read()).stderr).toContain('is damaged')
  },
)
