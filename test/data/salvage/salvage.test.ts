// Tests the salvage of single files, and of files with arbitrary content.
import { readdir, readFile, rename, writeFile } from 'node:fs/promises'
import fc from 'fast-check'
import { expect, test } from 'vitest'
import { salvage } from '../../../src/data/salvage/salvage.js'
import { verifySnapshot } from '../../../src/data/snapshot/checks/verify.js'
import { SnapshotError } from '../../../src/data/snapshot/errors.js'
import { systemFiles as files } from '../../../src/platform/files/files.js'
import { systemRandom as random } from '../../../src/platform/random.js'
import { repetitions } from '../../support/runner/repetitions.js'
import {
  compact,
  createMember,
  del,
  editFile,
  grant,
  noLosses,
  overwrite,
  pageBytes,
  put,
  puts,
} from '../../support/storage/member-directory.js'

async function createSnapshot() {
  const member = await createMember(puts(40))
  await member.salvage()
  const file = `${member.parent}/snapshot.db`
  await rename(member.target, file)
  return { member, file }
}

test('a snapshot is exact only if its checksum is right', async () => {
  const { member, file } = await createSnapshot()
  expect((await member.salvage(file)).losses).toEqual(noLosses)
  await overwrite(file, '<9>', '<0>')
  expect((await member.salvage(file)).losses.revisions).toEqual([{ from: 2, to: Infinity }])
})

test('a truncated snapshot keeps the keys before the cut', async () => {
  const { member, file } = await createSnapshot()
  await editFile(file, (content) => content.subarray(0, content.indexOf('<30>')))
  expect(await member.salvage(file)).toMatchObject({ keyCount: 27, losses: { auth: true } })
})

test('an interrupted salvage leaves no file', async () => {
  const { dir, parent, target } = await createMember(puts(9))
  const signal = AbortSignal.abort(new Error('interrupted'))
  await expect(salvage(target, { path: dir }, { files, random, signal })).rejects.toThrow(
    'interrupted',
  )
  expect(await readdir(parent)).toEqual(['data'])
})

test('any bytes lead to a valid snapshot or to a SnapshotError', async () => {
  const small = Array.from({ length: 90 }, (_, i) =>
    i % 3 ? put(`s${i % 7}`, `${i}`, '1') : del(`s${i % 7}`),
  )
  const member = await createMember([grant(1), ...puts(9), compact(5), ...small], {
    purged: 20,
    stored: 80,
  })
  const originals = { db: await readFile(member.db), wal: await readFile(member.wal) }
  const offset = fc.oneof(fc.nat(80), fc.nat(900), fc.nat(pageBytes - 1))
  const edit = fc.record({ isLog: fc.nat(4), page: fc.nat(50), offset, byte: fc.nat(255) })
  const property = fc.asyncProperty(
    fc.array(edit, { minLength: 3, maxLength: 12 }),
    async (edits) => {
      const db = Buffer.from(originals.db)
      const wal = Buffer.from(originals.wal)
      for (const { isLog, page, offset, byte } of edits) {
        const content = isLog === 0 ? wal : db
        content[(page * pageBytes + offset) % content.length] = byte
      }
      await Promise.all([writeFile(member.db, db), writeFile(member.wal, wal)])
      const result = await member.salvage().catch((error) => error)
      if (result instanceof Error && !(result instanceof SnapshotError)) throw result
      if (!(result instanceof Error))
        expect((await verifySnapshot(member.target, { files })).findings).toEqual([])
    },
  )
  await fc.assert(property, { numRuns: repetitions({ always: 3, all: 60 }) })
})

test('a database that the whole WAL contradicts is not called exact', async () => {
  const storedRequests = [
    put('a', 'other'),
    put('b', 'other'),
    put('k2', 'same'),
    put('c', 'other'),
  ]
  const requests = [put('k2', 'same'), ...puts(8, 3)]
  const member = await createMember(requests, { storedRequests, stored: 4 })
  expect((await member.salvage()).losses.revisions).toEqual([{ from: 2, to: Infinity }])
})
