// bucket.test.ts: the objects of a real S3 server, whatever the network does to the requests.
import { afterAll, beforeAll, expect, test, vi } from 'vitest'
import { type Bucket, openBucket } from '../../../src/data/s3/bucket.js'
import type { BucketSettings } from '../../../src/data/s3/request.js'
import { signedHeaders } from '../../../src/data/s3/signature.js'
import { systemClock as clock } from '../../../src/platform/clock.js'
import { systemRandom as random } from '../../../src/platform/random.js'
import { type FaultyS3, startFaultyS3 } from '../../support/faulty-s3.js'
import { describeWithS3, isMinio, type S3Server, startS3Server } from '../../support/s3-server.js'

describeWithS3('a bucket', () => {
  let server: S3Server
  let between: FaultyS3

  beforeAll(async () => {
    server = await startS3Server()
    await server.createBucket('objects')
    between = await startFaultyS3(server.endpoint)
  })

  afterAll(async () => {
    await between[Symbol.asyncDispose]()
    await server[Symbol.asyncDispose]()
  })

  /** Its pauses are a hundred times shorter. */
  const settings = (more: Partial<BucketSettings> = {}): BucketSettings => ({
    endpoint: between.endpoint,
    region: 'us-east-1',
    credentials: async () => keysOf(server.keys),
    clock: { ...clock, after: (ms, callback) => clock.after(ms / 100, callback) },
    random,
    ...more,
  })
  const keysOf = ({ accessKey: accessKeyId, secretKey: secretAccessKey }: S3Server['keys']) => ({
    accessKeyId,
    secretAccessKey,
  })
  const bucket = (more?: Partial<BucketSettings>): Bucket => openBucket('objects', settings(more))

  test('keeps objects under any name', async () => {
    const names = ['a b', 'a+b', 'a%20b', "ü'(日本)!*~&=?#;", 'x'].map((name) => `n/${name}`)
    // MinIO refuses such a name.
    if (!isMinio) names.push('n/a//b')
    for (const name of names) await bucket().write(name, Buffer.from(name))
    for (const name of names) {
      const size = Buffer.byteLength(name)
      expect(await bucket().stat(name)).toMatchObject({ name, size })
      expect(await bucket().read(name, 2, 99)).toEqual(Buffer.from(name).subarray(2))
      expect(await bucket().read(name, size, size + 9)).toHaveLength(0)
    }
    const listed = names.filter((name) => name !== 'n/a//b').map((name) => Buffer.from(name))
    expect((await bucket().list('n/')).map(({ name }) => name)).toEqual(
      listed.sort(Buffer.compare).map(String),
    )
    await bucket().remove([...names, 'n/none'])
    expect(await bucket().list('n/')).toEqual([])
    await expect(bucket().read('n/x', 0, 1)).rejects.toMatchObject({ code: 'ENOENT' })
  })

  test('lists them in as many answers as the server takes', async () => {
    const names = Array.from({ length: 10 }, (_, at) => `pages/${at}`)
    for (const name of [...names, 'pages/sub/x']) await bucket().write(name, Buffer.alloc(0))
    const { fetch } = globalThis
    const signing = { region: 'us-east-1', credentials: keysOf(server.keys), time: Date.now() }
    // Answers of three instead of a thousand.
    const asked = vi.spyOn(globalThis, 'fetch').mockImplementation((address) => {
      const url = new URL(String(address).replace('&prefix=', '&max-keys=3&prefix='))
      const request = { method: 'GET', url, headers: {}, body: Buffer.alloc(0) }
      return fetch(url, { headers: signedHeaders(request, signing) })
    })
    try {
      expect((await bucket().list('pages/')).map(({ name }) => name)).toEqual(names)
      expect(asked.mock.calls.length).toBeGreaterThan(3)
    } finally {
      asked.mockRestore()
    }
  })

  test('takes large ones in parts, and shows them as a whole', async () => {
    const upload = bucket().upload('large')
    const parts = [3, 6].map((size, at) => Buffer.alloc(size * 1_000_000, `${at}`))
    for (const part of parts) await upload.append([part])
    expect(await bucket().stat('large')).toBeUndefined()
    between.fault = losing('POST', 1)
    await upload.finish()
    expect(Buffer.concat(parts).equals(await bucket().read('large', 0, 1e9))).toBe(true)
    const left = bucket().upload('left')
    await left.append([Buffer.alloc(2 ** 23)])
    // Of the same size, as a database often has from one night to the next.
    await bucket().write('left', Buffer.alloc(2 ** 23, 'old'))
    const below = bucket().upload('less/below')
    await below.append([Buffer.alloc(8_400_000)])
    await bucket().abortUploads('le')
    await expect(left.finish()).rejects.toThrow('could not be assembled from its parts')
    await below.finish()
    const failing = bucket().upload('failing')
    await failing.append([Buffer.alloc(8_400_000)])
    between.fault = ({ method }) => (method === 'POST' ? 200 : 'none')
    await expect(failing.finish()).rejects.toMatchObject({ isPassing: true })
    between.fault = undefined
  })

  /** The first so many requests of a kind are carried out without an answer that says so. */
  const losing = (method: string, count: number): FaultyS3['fault'] => {
    let left = count
    return (request) => {
      if (request.method !== method || left-- <= 0) return 'none'
      return left % 2 === 0 ? 'lost' : 'cut'
    }
  }

  /** One after the other: before 4.18, SeaweedFS lets those in that come at the same moment. */
  test('lets one of many writers make an object, also if its answer is lost', async () => {
    for (const name of ['one/0', 'one/1', 'one/2']) {
      between.fault = losing('PUT', 5)
      const write = () => bucket().write(name, Buffer.from('same'), { ifAbsent: true })
      await write()
      for (let others = 0; others < 4; others++) {
        await expect(write()).rejects.toMatchObject({ code: 'EEXIST' })
      }
    }
  })

  test('is tried again while it is busy, and no longer than that helps', async () => {
    let busy = 4
    between.fault = () => (busy-- > 0 ? 503 : 'none')
    await bucket().write('busy', Buffer.from('x'))
    between.fault = () => 503
    const error = { code: 'EAGAIN', isPassing: true, message: expect.stringContaining('SlowDown') }
    await expect(bucket().read('busy', 0, 1)).rejects.toMatchObject(error)
    between.fault = () => 507
    await expect(bucket().write('busy', Buffer.from('x'))).rejects.toMatchObject({
      code: 'ENOSPC',
      message: 's3://objects is full',
    })
    between.fault = undefined
  })

  test('lets a follower wait for a new session, where somebody renews it', async () => {
    const upload = bucket({ hasRenewableCredentials: true }).upload('session')
    await upload.append([Buffer.alloc(2 ** 23)])
    between.fault = () => 400
    const ended = { code: 'ExpiredToken', message: expect.stringContaining('session') }
    await expect(upload.finish()).rejects.toMatchObject({ ...ended, isPassing: true })
    const once = bucket().write('session', Buffer.from('x'))
    await expect(once).rejects.toMatchObject({ ...ended, isPassing: false })
    between.fault = undefined
    await upload.finish()
    expect(await bucket().stat('session')).toMatchObject({ size: 2 ** 23 })
    // As MinIO says it.
    between.fault = () => 403
    const credentials = async () => ({ ...keysOf(server.keys), sessionToken: 'ended' })
    const asked = bucket({ hasRenewableCredentials: true, credentials }).list('')
    await expect(asked).rejects.toMatchObject({ ...ended, isPassing: true })
    // It ends between a PUT whose answer is lost and the HEAD that asks whose object is there.
    const writer = bucket({ hasRenewableCredentials: true })
    const write = () => writer.write('new', Buffer.from('x'), { ifAbsent: true })
    const lost = losing('PUT', 1)
    between.fault = (request) => (request.method === 'PUT' ? lost?.(request) : 400) ?? 'none'
    await expect(write()).rejects.toMatchObject({ ...ended, isPassing: true })
    let refusals = 1
    between.fault = ({ method }) => (method === 'HEAD' && refusals-- > 0 ? 400 : 'none')
    await write()
    between.fault = undefined
  })

  test('says what is wrong to whoever set it up', async () => {
    const write = (more: Partial<BucketSettings>, name = 'objects') =>
      openBucket(name, settings(more)).write('x', Buffer.from('x'))
    const asUser = (accessKeyId: string, secretAccessKey: string) => ({
      credentials: async () => ({ accessKeyId, secretAccessKey }),
    })
    const { accessKey, secretKey } = server.readerKeys
    const writer = server.keys.accessKey
    const cases: [Promise<unknown>, RegExp][] = [
      [openBucket('nowhere', settings()).list(''), /^bucket s3:\/\/nowhere not found at 127/],
      [write(asUser(accessKey, secretKey)), /^the access key reader may not .* s3:PutObject$/],
      [write(asUser('nobody', 'x')), /does not recognize access key nobody/],
      [write(asUser(writer, 'x')), /^the secret of the access key writer is wrong/],
      [write({ clock: { ...clock, wall: () => Date.now() - 3_600_000 } }), /^the local clock/],
      [
        write({ endpoint: 'http://127.0.0.1:9' }),
        /^127.0.0.1:9 is unavailable for s3:\/\/objects: /,
      ],
    ]
    await Promise.all(cases.map(([refused, message]) => expect(refused).rejects.toThrow(message)))
  })
})
