// Tests what a bucket sends, and how it handles the responses of unusual or failing servers.
import { createHash } from 'node:crypto'
import { afterEach, beforeEach, describe, expect, test, vi } from 'vitest'
import { type Bucket, openBucket } from '../../../src/data/s3/bucket.js'
import type { BucketOptions } from '../../../src/data/s3/settings.js'
import { stallCode } from '../../../src/data/s3/stall-timeout.js'
import { type Clock, systemClock } from '../../../src/platform/time/clock.js'
import {
  listing,
  type ScriptedResponse,
  type ScriptedS3,
  s3Error,
  startScriptedS3,
} from '../../support/s3/scripted-s3.js'
import { madeUpKeys, testSettings } from '../../support/s3/test-settings.js'

let server: ScriptedS3
beforeEach(async () => {
  server = await startScriptedS3()
})
afterEach(() => server[Symbol.asyncDispose]())

const settingsWith = (options?: BucketOptions) =>
  testSettings({ env: madeUpKeys }, { endpoint: server.endpoint, ...options })
const open = async (options?: BucketOptions) => openBucket('backups', await settingsWith(options))
const content = Buffer.from('content')

/** Makes the server give these responses first. */
function respondWith(...responses: (ScriptedResponse | undefined)[]): void {
  server.script = () => responses.shift()
}

async function uploadInParts(bucket: Bucket): Promise<void> {
  const upload = bucket.createUpload('large')
  await upload.append([Buffer.alloc(2 ** 23)])
  await upload.finish()
}

const created = {
  body: '<InitiateMultipartUploadResult><UploadId>u</UploadId></InitiateMultipartUploadResult>',
}
const completed = {
  body: '<CompleteMultipartUploadResult><ETag>e</ETag></CompleteMultipartUploadResult>',
}

describe('a request', () => {
  test('is signed for us-east-1 by default', async () => {
    await (await open()).write('a', content)
    expect(server.requests[0]?.headers.authorization).toContain('/us-east-1/s3/')
  })

  test('names the bucket in the path, or with virtual-hosted style in the host', async () => {
    const urls: string[] = []
    for (const isVirtualHosted of [false, true]) {
      const settings = await settingsWith({ endpoint: 'http://localhost:9/s3', isVirtualHosted })
      const handle = async ({ hostname, path }: { hostname: string; path: string }) => {
        urls.push(hostname + path)
        return { response: { statusCode: 204, headers: {}, body: Buffer.alloc(0) } }
      }
      await openBucket('backups', { ...settings, requestHandler: { handle } }).remove(['a'])
    }
    expect(urls).toEqual(['localhost/s3/backups/a', 'backups.localhost/s3/a'])
  })

  test('with data has a checksum, and one that creates an object requests encryption', async () => {
    const stored = { headers: { etag: '"1"', 'x-amz-server-side-encryption': 'aws:kms' } }
    respondWith(stored, created, stored, completed)
    const bucket = await open({ encryption: { algorithm: 'aws:kms', kmsKeyId: 'k' } })
    await bucket.write('a', content)
    await uploadInParts(bucket)
    const sent = server.requests.map(({ headers, body }) => [
      headers['content-md5'] === createHash('md5').update(body).digest('base64'),
      headers['x-amz-server-side-encryption'],
      headers['x-amz-server-side-encryption-aws-kms-key-id'],
    ])
    expect(sent.slice(0, 3)).toEqual([
      [true, 'aws:kms', 'k'],
      [false, 'aws:kms', 'k'],
      [true, undefined, undefined],
    ])
  })

  test('fails if the server ignores the encryption', async () => {
    const bucket = await open({ encryption: { algorithm: 'AES256' } })
    await expect(bucket.write('a', content)).rejects.toThrow('did not confirm the encryption')
    respondWith(created)
    await expect(uploadInParts(bucket)).rejects.toThrow('did not confirm the encryption')
  })
})

describe('a transient error', () => {
  test.each<[string, ScriptedResponse]>([
    ['RequestTimeout', s3Error(400, 'RequestTimeout')],
    ['SlowDown', s3Error(503, 'SlowDown')],
    ['InternalError', s3Error(200, 'InternalError')],
    ['520', { status: 520, body: 'error code: 520' }],
    ['502', { status: 502, body: '<html><body><hr>Bad Gateway</body></html>' }],
  ])('%s is retried, and reported as transient if it lasts', async (reason, response) => {
    const bucket = await open()
    respondWith(response, response)
    await bucket.write('a', content)
    expect(server.objects.get('a')).toEqual(content)
    server.script = () => response
    const error = { isTransient: true, message: expect.stringContaining(reason) }
    await expect(bucket.write('b', content)).rejects.toMatchObject(error)
  })

  test('inside the 200 that completes an upload is retried', async () => {
    respondWith(created, undefined, s3Error(200, 'InternalError'), completed)
    await uploadInParts(await open())
    expect(server.requests.map(({ method }) => method)).toEqual(['POST', 'PUT', 'POST', 'POST'])
  })

  test('is not seen in an object that contains the text of one', async () => {
    const text = Buffer.from('<Error><Code>InternalError</Code></Error>')
    server.objects.set('a', text)
    expect(await (await open()).read('a', 0, 99)).toEqual(text)
  })

  test('is retried while the command stops, unless it is a stall', async () => {
    // Only the backoffs pass on this clock, so that a slow machine cannot reach `StopDeadline`.
    const after: Clock['after'] = (ms, callback) => systemClock.after(ms < 1000 ? 0 : 1e9, callback)
    const stopping = { clock: { ...systemClock, after }, stopSignal: AbortSignal.abort() }
    const settings = { ...(await settingsWith()), ...stopping }
    respondWith(s3Error(503, 'SlowDown'))
    await openBucket('backups', settings).write('a', content)
    const handle = vi.fn(() => Promise.reject(Object.assign(new Error(), { code: stallCode })))
    const stalling = openBucket('backups', { ...settings, requestHandler: { handle } })
    await expect(stalling.list('')).rejects.toThrow(stallCode)
    expect(handle).toHaveBeenCalledOnce()
  })

  test('includes a download that stalls', async () => {
    server.script = () => ({ headers: { 'content-length': 9 }, body: 'half' })
    const reading = (await open({ stallTimeoutMs: 20 })).read('a', 0, 9)
    const error = { isTransient: true, message: expect.stringContaining('connection stalled') }
    await expect(reading).rejects.toMatchObject(error)
  })
})

test.each([
  [s3Error(403, 'AccessDenied', 'needs kms:GenerateDataKey'), /refused s3:PutObject .*kms:Gen/],
  [s3Error(400, 'KMS.DisabledException', 'key is off'), /400 KMS.DisabledException: key is off/],
  [s3Error(403, 'RequestTimeTooSkewed'), /^the local clock/],
  [s3Error(403, 'PathStyleDomainForbidden'), /add --s3-virtual-hosted/],
  [s3Error(501, 'NotImplemented'), /501 NotImplemented.*--single-writer/],
  [{ status: 301, headers: { 'x-amz-bucket-region': 'eu-west-1' } }, /set AWS_REGION=eu-west-1/],
])('a refusal is not retried and keeps its reason: $1', async (response, message) => {
  respondWith(response)
  await expect((await open()).write('a', content, { ifAbsent: true })).rejects.toThrow(message)
})

test('requests are signed with the time of the server, whenever the clocks differ', async () => {
  const bucket = await open()
  for (const skewMs of [3_600_000, -3_600_000, 0]) {
    server.script = ({ method, headers }) => {
      const serverTime = Date.now() + skewMs
      const signed = `${headers['x-amz-date']}`.replace(/(....)(..)(.....)(..)/, '$1-$2-$3:$4:')
      const date = new Date(serverTime).toUTCString()
      if (Math.abs(Date.parse(signed) - serverTime) > 900_000) {
        return { ...s3Error(403, 'RequestTimeTooSkewed'), headers: { date } }
      }
      return { headers: { date, etag: '"1"' }, body: method === 'HEAD' ? content : '' }
    }
    if (skewMs >= 0) await bucket.write('a', content)
    else expect(await bucket.stat('a')).toMatchObject({ size: content.length })
  }
  const methods = server.requests.map(({ method }) => method)
  expect(methods).toEqual(['PUT', 'PUT', 'HEAD', 'HEAD', 'PUT', 'PUT'])
})

test('a time that is rejected without a difference of the clocks is a transient error', async () => {
  respondWith(s3Error(403, 'RequestTimeTooSkewed'))
  await expect((await open()).write('a', content)).rejects.toMatchObject({ isTransient: true })
})

test('an https endpoint without TLS is named as the cause', async () => {
  const bucket = await open({ endpoint: server.endpoint.replace('http:', 'https:') })
  await expect(bucket.list('')).rejects.toThrow('does not respond with TLS: check the scheme')
})

test('a refused HEAD request is explained by a GET', async () => {
  server.script = () => s3Error(403, 'AccessDenied', 'needs kms:Decrypt')
  await expect((await open()).stat('a')).rejects.toThrow('needs kms:Decrypt')
})

describe('a web server that responds to everything with 200', () => {
  test.each<[string, ScriptedResponse]>([
    ['a page', { headers: { 'content-type': 'text/html', etag: '"1"' }, body: '<html>Hi</html>' }],
    ['JSON', { headers: { etag: 'W/"1"' }, body: '{}' }],
    ['no body', {}],
  ])('and %s neither stores nor lists anything', async (_, response) => {
    server.script = () => response
    const bucket = await open()
    const message = 'does not respond like an S3 server'
    await expect(bucket.write('a', content)).rejects.toThrow(message)
    await expect(uploadInParts(bucket)).rejects.toThrow(message)
    await expect(bucket.list('')).rejects.toThrow(message)
  })

  test('does not have its page taken for an object', async () => {
    server.script = () => ({ headers: { 'content-type': 'text/html' }, body: '<html></html>' })
    await expect((await open()).stat('a')).rejects.toThrow('does not respond like an S3 server')
  })
})

describe('a truncated listing', () => {
  const page = (name: string, token: string) =>
    listing(
      [{ name, size: 1 }],
      `<IsTruncated>true</IsTruncated><NextContinuationToken>${token}</NextContinuationToken>`,
    )

  test('is continued with its token, and sorted', async () => {
    respondWith(page('b', 't1'), page('a', 't2'), listing([{ name: 'c', size: 1 }]))
    expect((await (await open()).list('')).map(({ name }) => name)).toEqual(['a', 'b', 'c'])
    const tokens = server.requests.map(({ url }) => url.searchParams.get('continuation-token'))
    expect(tokens).toEqual([null, 't1', 't2'])
  })

  test.each(['', 'same'])('fails if every token is "%s"', async (token) => {
    server.script = () => page('a', token)
    const bucket = await open()
    await expect(bucket.list('')).rejects.toThrow('cannot complete a listing')
    await expect(bucket.abortUploads(() => true)).rejects.toThrow('cannot complete a listing')
  })
})
