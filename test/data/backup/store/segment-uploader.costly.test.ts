// Tests that a segment is uploaded from one copy in memory, which the next segment reuses.
import { randomBytes } from 'node:crypto'
import { EventEmitter, once } from 'node:events'
import { afterEach, expect, test, vi } from 'vitest'
import { BlockPool } from '../../../../src/data/backup/store/segment-buffer.js'
import { SegmentUploader } from '../../../../src/data/backup/store/segment-uploader.js'
import type { Bucket } from '../../../../src/data/s3/bucket.js'
import { BucketError } from '../../../../src/data/s3/errors.js'
import { Upload } from '../../../../src/data/s3/upload.js'
import { silentLog } from '../../../../src/platform/log.js'
import { createManualClock } from '../../../support/clocks/manual-clock.js'
import { FakeBucket } from '../../../support/s3/fake-bucket.js'

afterEach(() => vi.restoreAllMocks())

const mebibyte = 2 ** 20

function setUp(overrides: (bucket: Bucket) => Partial<Bucket> = () => ({})) {
  const fake = new FakeBucket({ random: () => 0 })
  const bucket = fake.newClient()
  const stop = new AbortController()
  const options = { clock: createManualClock(), intervalMs: 5000, log: silentLog }
  const deps = { ...options, signal: stop.signal, pool: new BlockPool() }
  const create = (name: string) =>
    new SegmentUploader({ ...bucket, ...overrides(bucket) }, '', name, deps)
  return { objects: fake.objects, stop, create }
}

async function writeInParts(segment: SegmentUploader, content: Buffer, partBytes: number) {
  for (let offset = 0; offset < content.length; offset += partBytes) {
    await segment.append([content.subarray(offset, offset + partBytes)])
    await segment.sync()
  }
}

test('a second segment allocates nothing but the part of each merge', async () => {
  const { objects, create } = setUp()
  const write = async (name: string): Promise<void> => {
    const content = randomBytes(40 * 100_003)
    const segment = create(name)
    await writeInParts(segment, content, 100_003)
    await segment.close()
    await segment.settled
    expect(objects.get(name)?.equals(content)).toBe(true)
  }
  await write('first')
  const [concat, allocate] = [vi.spyOn(Buffer, 'concat'), vi.spyOn(Buffer, 'allocUnsafeSlow')]
  await write('second')
  expect(concat).not.toHaveBeenCalled()
  expect(allocate.mock.calls).toEqual([[8 * mebibyte], [8 * mebibyte]])
  expect([...objects.keys()]).toEqual(['first', 'second'])
})

test('the memory of a segment is not reused before its merge has finished', async () => {
  let resume = (): void => {}
  const paused = new Promise<void>((resolve) => {
    resume = resolve
  })
  const { objects, create } = setUp((bucket) => ({
    stat: (name) => paused.then(() => bucket.stat(name)),
  }))
  const [first, second] = [create('first'), create('second')]
  const content = randomBytes(mebibyte)
  await writeInParts(first, content, 300_000)
  await first.close()
  await writeInParts(second, Buffer.alloc(mebibyte), 300_000)
  resume()
  await first.settled
  expect(objects.get('first')?.equals(content)).toBe(true)
})

test('the last merge releases memory as it proceeds, and its failure loses nothing', async () => {
  const sending = new EventEmitter()
  const response = new EventEmitter()
  const sendPart = async (): Promise<void> => {
    const responded = once(response, 'sent')
    sending.emit('part')
    await responded
  }
  const multipart = { sendPart, complete: async () => {}, abort: async () => {} }
  const { objects, create } = setUp(() => ({
    createUpload: () =>
      new Upload({ write: () => expect.unreachable(), startMultipart: async () => multipart }),
  }))
  const [first, second] = [create('first'), create('second')]
  const content = randomBytes(10 * mebibyte)
  await writeInParts(first, content, 5 * mebibyte)
  await Promise.all([once(sending, 'part'), first.close()])
  const allocate = vi.spyOn(Buffer, 'allocUnsafeSlow')
  await second.append([Buffer.alloc(7 * mebibyte)])
  expect(allocate).not.toHaveBeenCalled()
  response.emit('error', new BucketError('down', { code: 'EAGAIN', isTransient: true }))
  expect(await first.settled).toBeUndefined()
  expect(Buffer.concat([...objects.values()]).equals(content)).toBe(true)
})

test('a finished segment can be read from memory until the next one overwrites it', async () => {
  const { create } = setUp()
  const [first, second] = [create('first'), create('second')]
  const content = randomBytes(2 * mebibyte)
  await writeInParts(first, content, 300_000)
  await first.close()
  await first.settled
  await second.append([Buffer.alloc(mebibyte)])
  const buffer = Buffer.alloc(500_000)
  expect(first.readFromMemory(buffer, mebibyte - 1)).toBe(false)
  expect(first.readFromMemory(buffer, 2 * mebibyte - 1)).toBe(false)
  expect(first.readFromMemory(buffer, mebibyte + 1)).toBe(true)
  expect(buffer.equals(content.subarray(mebibyte + 1, mebibyte + 500_001))).toBe(true)
})

test('a backlog is uploaded in parts that end where an append ended', async () => {
  const { objects, create } = setUp()
  const segment = create('a')
  for (const size of [5 * mebibyte, 3 * mebibyte + 33, 21 * mebibyte, 40, 2]) {
    await segment.append([Buffer.alloc(size)])
  }
  await segment.sync()
  const sizes = [...objects.values()].map(({ length }) => length)
  expect(sizes).toEqual([8 * mebibyte + 33, 21 * mebibyte, 42])
})

test('no merge delays the uploads of an agent that is stopping', async () => {
  const { objects, stop, create } = setUp()
  stop.abort()
  await writeInParts(create('a'), Buffer.alloc(33 * 100), 100)
  expect(objects.size).toBe(33)
})

test('a multipart upload sends every part from the same memory', async () => {
  const memories = new Set<ArrayBufferLike>()
  const parts: Buffer[] = []
  const sendPart = async (part: Buffer): Promise<void> => {
    memories.add(part.buffer)
    parts.push(Buffer.from(part))
  }
  const done = async (): Promise<void> => {}
  const upload = new Upload({
    write: () => expect.unreachable(),
    startMultipart: async () => ({ sendPart, complete: done, abort: done }),
  })
  const content = randomBytes(17 * mebibyte)
  await upload.append([content.subarray(0, 7), content.subarray(7, 9 * mebibyte)])
  await upload.append([content.subarray(9 * mebibyte)])
  await upload.finish()
  expect(parts.map(({ length }) => length / mebibyte)).toEqual([8, 8, 1])
  expect([Buffer.concat(parts).equals(content), memories.size]).toEqual([true, 1])
})
