// Tests that a compressed snapshot reads like the plain one everywhere, and that a damaged archive
// is refused.
import { mkdir, readdir, rm, writeFile } from 'node:fs/promises'
import path from 'node:path'
import { deflateRawSync, gzipSync } from 'node:zlib'
import { afterAll, beforeAll, describe, expect, test, vi } from 'vitest'
import { unpackSnapshot } from '../../../../src/data/snapshot/file/compressed.js'
import * as library from '../../../../src/data/snapshot/public-api.js'
import { type FileHandle, type Files, systemFiles } from '../../../../src/platform/files/files.js'
import { lastLine, run } from '../../../support/cli/run.js'
import { suiteDir } from '../../../support/disks/test-dirs.js'
import { repetitions } from '../../../support/runner/repetitions.js'
import { startScriptedS3 } from '../../../support/s3/scripted-s3.js'
import { madeUpKeys } from '../../../support/s3/test-settings.js'
import { database, record, snapshotOf } from '../../../support/storage/snapshot-files.js'

/** Encodes little-endian integers, each given as its size in bytes and its value. */
function integers(...fields: [size: number, value: number][]): Buffer {
  const encode = ([size, value]: [number, number]): Buffer => {
    const bytes = Buffer.alloc(size)
    bytes.writeUIntLE(value, 0, size)
    return bytes
  }
  return Buffer.concat(fields.map(encode))
}

/** Builds a zip archive as Go does for k3s: the checksum and the sizes follow the data. */
function zipOf(entries: Record<string, Buffer>, { method = 8, flags = 8 } = {}): Buffer {
  let body = Buffer.alloc(0)
  let directory = Buffer.alloc(0)
  for (const [text, content] of Object.entries(entries)) {
    const name = Buffer.from(text)
    const data = method === 0 ? content : deflateRawSync(content)
    const checksum = gzipSync(content).subarray(-8).readUInt32LE()
    const sums = integers([4, checksum], [4, data.length], [4, content.length])
    const common = integers([2, 20], [2, flags], [2, method], [4, 0])
    const nameSize = integers([4, name.length])
    const position = [Buffer.alloc(10), integers([4, body.length])]
    const listed = [integers([4, 0x02014b50], [2, 20]), common, sums, nameSize, ...position, name]
    directory = Buffer.concat([directory, ...listed])
    const header = [integers([4, 0x04034b50]), common, Buffer.alloc(12), nameSize, name]
    body = Buffer.concat([body, ...header, data, integers([4, 0x08074b50]), sums])
  }
  const count = Object.keys(entries).length
  const end = integers([4, 0x06054b50], [4, 0], [2, count], [2, count], [4, directory.length])
  return Buffer.concat([body, directory, end, integers([4, body.length], [2, 0])])
}

const dir = suiteDir()
let snapshot: Buffer
const openHandles = new Set<FileHandle>()

/** These files record which of them are open. */
const files: Files = {
  ...systemFiles,
  async open(file, mode) {
    const handle = await systemFiles.open(file, mode)
    openHandles.add(handle)
    const close = () => handle.close().finally(() => openHandles.delete(handle))
    return { ...handle, close, [Symbol.asyncDispose]: close }
  },
}

beforeAll(async () => {
  await mkdir(path.join(dir, 'tmp'))
  snapshot = await snapshotOf(database([record(2, '/a', 'old'), record(3, '/a', 'new')]))
  vi.stubEnv('TMPDIR', path.join(dir, 'tmp'))
})

afterAll(() => {
  vi.unstubAllEnvs()
})

async function store(content: Buffer): Promise<string> {
  const file = path.join(dir, 'snapshot')
  await writeFile(file, content)
  return file
}

async function expectNothingLeft(): Promise<void> {
  expect([openHandles.size, await readdir(path.join(dir, 'tmp'))]).toEqual([0, []])
}

describe.each([
  ['gzip', gzipSync],
  ['zip', (content: Buffer) => zipOf({ 'on-demand-1': content })],
])('a snapshot in a %s file', (format, compress) => {
  const lines = [
    'snapshot status FILE',
    'snapshot verify FILE',
    'snapshot hashkv FILE',
    'snapshot restore FILE --data-dir OUT',
    'snapshot save OUT --from FILE@2',
    'get /a --snapshot FILE',
    'get /a --from FILE@2',
    'diff / --from FILE@2 --to FILE',
    'auth export --from FILE',
    'doctor --from FILE',
  ]
  /** The commands do not know the format, so each runs with one of them. */
  const always = lines.filter((_, index) => index % 2 === (format === 'zip' ? 1 : 0))

  test.each(repetitions({ always, all: lines }))(
    'gives the result of the plain file in %s',
    async (line) => {
      const resultFor = async (content: Buffer) => {
        const out = path.join(dir, 'out')
        const file = await store(content)
        const args = line.split(' ').map((arg) => arg.replace('FILE', file).replace('OUT', out))
        const { code, shown } = await run(args, { files })
        const written = line.includes('OUT') && (await run(['get', '/a', '--from', out])).shown
        await rm(out, { recursive: true, force: true })
        return { code, shown, written }
      }
      const expected = await resultFor(snapshot)
      expect(expected.shown).not.toContain('Error')
      expect(await resultFor(compress(snapshot))).toEqual(expected)
      await expectNothingLeft()
    },
  )

  test('is read by the library', async () => {
    const { snapshotStatus, verifySnapshot, snapshotHashKv } = library
    const readAll = (file: string) =>
      Promise.all([snapshotStatus(file), verifySnapshot(file), snapshotHashKv(file)])
    const expected = await readAll(await store(snapshot))
    expect(await readAll(await store(compress(snapshot)))).toEqual(expected)
  })

  test('is downloaded once from a bucket', async () => {
    await using s3 = await startScriptedS3()
    s3.objects.set('a', compress(snapshot))
    const env = { ...madeUpKeys, AWS_ENDPOINT_URL: s3.endpoint, HOME: dir }
    expect((await run(['get', '/a', '--from', 's3://backups/a'], { env })).shown).toBe('/a\nnew\n')
    expect(s3.requests.filter(({ headers }) => headers.range)).toHaveLength(1)
  })

  test('is refused if it is truncated, and never gives other content if it is damaged', async () => {
    const archive = compress(snapshot)
    const unpack = async (content: Buffer): Promise<Buffer> => {
      const file = await store(content)
      await using unpacked = await unpackSnapshot(file, { files })
      await using handle = await unpacked.files.open(file, 'read')
      const bytes = Buffer.alloc(await handle.size())
      await handle.read(bytes, 0)
      return bytes
    }
    const stride = repetitions({ always: 23, all: 7 })
    for (let offset = archive.length - 1; offset >= 4; offset -= stride) {
      await expect(unpack(archive.subarray(0, offset))).rejects.toThrow(`damaged ${format} file`)
      const damaged = Buffer.from(archive)
      damaged.writeUInt8(archive.readUInt8(offset) ^ 0x10, offset)
      const outcome = await unpack(damaged).then(
        (content) => content.equals(snapshot),
        (error) => error.name,
      )
      expect([true, 'SnapshotError']).toContain(outcome)
    }
    await expectNothingLeft()
  })
})

test('a zip archive may have folders, and need not be compressed', async () => {
  const entries = { 'db/': Buffer.alloc(0), '/db/a': snapshot }
  const file = await store(zipOf(entries, { method: 0 }))
  expect((await run(['get', '/a', '--from', file])).shown).toBe('/a\nnew\n')
})

test.each<[string, () => Buffer]>([
  ['of 2 files', () => zipOf({ a: snapshot, b: snapshot })],
  ['of 0 files', () => zipOf({})],
  ['is encrypted', () => zipOf({ a: snapshot }, { flags: 1 })],
  ['a method other than', () => zipOf({ a: snapshot }, { method: 12 })],
  ['is not an etcd snapshot: unpack it', () => gzipSync('{"tsctlExport":1}')],
  ['incorrect checksum', () => zipOf({ a: snapshot }, { method: 0 }).fill(1, 5000, 5001)],
  ['expected sha256', () => gzipSync(Buffer.from(snapshot).fill(0, snapshot.length - 32))],
])('a restore is refused with "%s"', async (message, archive) => {
  const args = ['snapshot', 'restore', await store(archive()), '--data-dir', path.join(dir, 'new')]
  expect(lastLine(await run(args, { files }))).toContain(message)
  expect(await readdir(dir)).not.toContain('new')
  await expectNothingLeft()
})

test('a large snapshot is unpacked in small chunks, until the disk is full', async () => {
  const file = await store(gzipSync(Buffer.alloc(16 * 2 ** 20), { level: 1 }))
  const sizes: number[] = []
  const write: FileHandle['write'] = async (buffers) => {
    if (sizes.push(Buffer.concat(buffers).length) < 3) return
    throw Object.assign(new Error('full'), { code: 'ENOSPC' })
  }
  const open: Files['open'] = async (...args) => ({ ...(await files.open(...args)), write })
  const unpacking = unpackSnapshot(file, { files: { ...files, open } })
  await expect(unpacking).rejects.toThrow(/cannot unpack .*tmp: no space left on device/)
  expect(Math.max(...sizes)).toBeLessThanOrEqual(2 ** 20)
  await expectNothingLeft()
})

test('an interrupt ends the unpacking', async () => {
  const signal = AbortSignal.abort(new Error('interrupted'))
  const unpacking = unpackSnapshot(await store(gzipSync(snapshot)), { files, signal })
  await expect(unpacking).rejects.toThrow('interrupted')
  await expectNothingLeft()
})
