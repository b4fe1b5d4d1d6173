// Tests the S3 client against a real S3 server, through a proxy that injects network faults.
import { afterAll, beforeAll, expect, test } from 'vitest'
import { type Bucket, openBucket } from '../../../src/data/s3/bucket.js'
import type { BucketSettings } from '../../../src/data/s3/settings.js'
import { repetitions } from '../../support/runner/repetitions.js'
import { suiteResource } from '../../support/runner/suite-resource.js'
import { type FaultyS3, startFaultyS3 } from '../../support/s3/faulty-s3.js'
import {
  describeWithS3,
  isMinio,
  type S3Server,
  startS3Server,
} from '../../support/s3/s3-server.js'
import { credentialsOf, testSettings } from '../../support/s3/test-settings.js'

describeWithS3('a bucket', () => {
  const server = suiteResource(() => startS3Server())
  let proxy: FaultyS3
  let defaults: BucketSettings

  beforeAll(async () => {
    await server.createBucket('objects')
    proxy = await startFaultyS3(server.endpoint)
    defaults = await testSettings({ env: server.env }, { endpoint: proxy.endpoint })
  })

  afterAll(() => proxy[Symbol.asyncDispose]())

  const settings = (overrides?: Partial<BucketSettings>) => ({ ...defaults, ...overrides })
  const keysOf = ({ accessKey: accessKeyId, secretKey: secretAccessKey }: S3Server['keys']) => ({
    accessKeyId,
    secretAccessKey,
  })
  const bucket = (overrides?: Partial<BucketSettings>): Bucket =>
    openBucket('objects', settings(overrides))

  test('stores objects under any name', async () => {
    const names = ['a b', ' a ', '007', '<a>', 'a+b', 'a%20b', "ü'(日本)!*~&=?#;", 'x'].map(
      (name) => `n/${name}`,
    )
    // MinIO rejects a name with a double slash.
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

  test('uploads a large object in parts and makes it visible atomically', async () => {
    const upload = bucket().createUpload('large')
    const parts = [3, 6].map((size, at) => Buffer.alloc(size * 1_000_000, `${at}`))
    for (const part of parts) await upload.append([part])
    expect(await bucket().stat('large')).toBeUndefined()
    proxy.fault = loseResponses('POST', 1)
    await upload.finish()
    expect(Buffer.concat(parts).equals(await bucket().read('large', 0, 1e9))).toBe(true)
    const left = bucket().createUpload('left')
    await left.append([Buffer.alloc(2 ** 23)])
    // The existing object has the same size, as is common for nightly copies of a database.
    await bucket().write('left', Buffer.alloc(2 ** 23, 'old'))
    const below = bucket().createUpload('less/below')
    await below.append([Buffer.alloc(8_400_000)])
    await bucket().abortUploads((name) => name === 'left')
    await expect(left.finish()).rejects.toThrow('could not be completed')
    await below.finish()
    const failing = bucket().createUpload('failing')
    await failing.append([Buffer.alloc(8_400_000)])
    proxy.fault = ({ method }) => (method === 'POST' ? 200 : 'none')
    await expect(failing.finish()).rejects.toMatchObject({ isTransient: true })
    proxy.fault = undefined
  })

  /**
   * Returns a fault that executes the first `count` requests with `method` but loses or truncates
   * their responses.
   */
  const loseResponses = (method: string, count: number): FaultyS3['fault'] => {
    let left = count
    return (request) => {
      if (request.method !== method || left-- <= 0) return 'none'
      return left % 2 === 0 ? 'lost' : 'cut'
    }
  }

  /**
   * The writes are sequential, because SeaweedFS before 4.18 accepts conditional writes that arrive
   * simultaneously.
   */
  test('lets only one of many writers create an object, even if its response is lost', async () => {
    for (const name of repetitions({ always: ['one/0'], all: ['one/0', 'one/1', 'one/2'] })) {
      proxy.fault = loseResponses('PUT', 5)
      const write = () => bucket().write(name, Buffer.from('same'), { ifAbsent: true })
      await write()
      for (let others = 0; others < 4; others++) {
        await expect(write()).rejects.toMatchObject({ code: 'EEXIST' })
      }
    }
  })

  test('retries while the server is busy, and gives up when retrying does not help', async () => {
    let busyCount = 4
    proxy.fault = () => (busyCount-- > 0 ? 503 : 'none')
    await bucket().write('busy', Buffer.from('x'))
    proxy.fault = () => 503
    const error = {
      code: 'EAGAIN',
      isTransient: true,
      message: expect.stringContaining('SlowDown'),
    }
    await expect(bucket().read('busy', 0, 1)).rejects.toMatchObject(error)
    proxy.fault = () => 507
    await expect(bucket().write('busy', Buffer.from('x'))).rejects.toMatchObject({
      code: 'ENOSPC',
      message: 's3://objects is full (507 XMinioStorageFull)',
    })
    proxy.fault = undefined
  })

  test('an expired session is a transient error only if the credentials are renewed', async () => {
    const credentials = credentialsOf('file', keysOf(server.keys))
    const upload = bucket({ credentials }).createUpload('session')
    await upload.append([Buffer.alloc(2 ** 23)])
    proxy.fault = () => 400
    const expired = { code: 'ExpiredToken', message: expect.stringContaining('session') }
    await expect(upload.finish()).rejects.toMatchObject({ ...expired, isTransient: true })
    const once = bucket().write('session', Buffer.from('x'))
    await expect(once).rejects.toMatchObject({ ...expired, isTransient: false })
    proxy.fault = undefined
    await upload.finish()
    expect(await bucket().stat('session')).toMatchObject({ size: 2 ** 23 })
    // MinIO reports an expired session with status 403.
    proxy.fault = () => 403
    const session = credentialsOf('file', { ...keysOf(server.keys), sessionToken: 'ended' })
    const listing = bucket({ credentials: session }).list('')
    await expect(listing).rejects.toMatchObject({ ...expired, isTransient: true })
    // The session expires between a PUT whose response is lost and the HEAD that checks which
    // writer created the object.
    const writer = bucket({ credentials })
    const write = () => writer.write('new', Buffer.from('x'), { ifAbsent: true })
    const lost = loseResponses('PUT', 1)
    proxy.fault = (request) => (request.method === 'PUT' ? lost?.(request) : 400) ?? 'none'
    await expect(write()).rejects.toMatchObject({ ...expired, isTransient: true })
    let rejectionsLeft = 1
    proxy.fault = ({ method }) => (method === 'HEAD' && rejectionsLeft-- > 0 ? 400 : 'none')
    await write()
    proxy.fault = undefined
  })

  test('explains configuration errors', async () => {
    const write = (overrides: Partial<BucketSettings>, name = 'objects') =>
      openBucket(name, settings(overrides)).write('x', Buffer.from('x'))
    const asUser = (accessKeyId: string, secretAccessKey: string) => ({
      credentials: credentialsOf('fixed', { accessKeyId, secretAccessKey }),
    })
    const { accessKey, secretKey } = server.readerKeys
    const writer = server.keys.accessKey
    const cases: [Promise<unknown>, RegExp][] = [
      [openBucket('nowhere', settings()).list(''), /^bucket s3:\/\/nowhere not found at 127/],
      [
        write(asUser(accessKey, secretKey)),
        /refused s3:PutObject for the access key "reader" \(403/,
      ],
      [write(asUser('nobody', 'x')), /does not recognize access key "nobody"/],
      [write(asUser(writer, 'x')), /^the secret of the access key "writer" is wrong/],
      [write({ region: 'eu west' }), /^invalid S3 settings: .*eu west/],
      [
        write({ endpoint: 'http://127.0.0.1:9' }),
        /^the S3 server 127.0.0.1:9 is unavailable for s3:\/\/objects: /,
      ],
    ]
    await Promise.all(cases.map(([request, message]) => expect(request).rejects.toThrow(message)))
  })
})
