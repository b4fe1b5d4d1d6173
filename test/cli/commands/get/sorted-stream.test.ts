// Tests `get --stream --sort-by WORD`, whose stream etcd 3.7 sorts chunk by chunk.
import { expect, test } from 'vitest'
import {
  RangeRequest,
  RangeResponse,
  RangeStreamResponse,
} from '../../../../src/protocol/etcd/gen/rpc.js'
import { createTsctl } from '../../../support/cli/tsctl.js'
import { skipWhen } from '../../../support/runner/skipping.js'
import { startEmbedded } from '../../../support/servers/embedded.js'
import { isEtcdSince } from '../../../support/servers/etcd-version.js'
import { startFakeServer } from '../../../support/servers/fake-server.js'
import { describeWithEtcd, startRealEtcd } from '../../../support/servers/real-etcd.js'

const tsctl = createTsctl()

const sorted = 'get k --prefix --sort-by CREATE --stream --columns key'

/** The keys k1, k2 and k3 were created in that order. The stream has those of `chunks`. */
function startServer(chunks: readonly (readonly number[])[], valueBytes = 1) {
  const header = { revision: '9' }
  const toKvs = (numbers: readonly number[]) =>
    numbers.map((it) => ({
      key: Buffer.from(`k${it}`),
      value: Buffer.alloc(valueBytes),
      create_revision: `${it}`,
    }))
  return startFakeServer({
    unary: {
      'KV/Range'(request) {
        const kvs = RangeRequest.decode(request).count_only ? [] : toKvs([1, 2, 3])
        return RangeResponse.encode(RangeResponse.fromPartial({ header, kvs, count: '3' })).finish()
      },
    },
    streams: {
      async 'KV/RangeStream'(stream) {
        for (const numbers of chunks) {
          const chunk = RangeStreamResponse.fromPartial({ range_response: { kvs: toKvs(numbers) } })
          await stream.write(RangeStreamResponse.encode(chunk).finish())
        }
      },
    },
  })
}

const faults = [
  ['is out of order', [[1], [3], [2]]],
  ['is out of order within a chunk', [[2, 1], [3]]],
  ['skips a key', [[1], [3]]],
  ['repeats a key in place of another', [[1], [2], [2]]],
] as const

test.each(faults)(
  'a stream that %s is not used for a result that fits in one message',
  async (_name, chunks) => {
    await using server = await startServer(chunks)
    const result = await tsctl(sorted, { server })
    expect(result).toEqual({ code: 0, stdout: 'k1\nk2\nk3\n', stderr: '' })
  },
)

test.each(faults)(
  'a stream that %s fails if the result is too large for one message',
  async (_name, chunks) => {
    await using server = await startServer(chunks, 1000)
    const result = await tsctl(`${sorted} --max-recv-bytes 2500`, { server })
    expect(result).toMatchObject({ code: 1, stderr: expect.stringMatching(/of order/) })
  },
)

test.each([
  [[[2, 1], [3]], 0],
  [[[3, 1], [3]], 1],
])('keys with equal values in the chunks %j exit with %i', async (chunks, code) => {
  await using server = await startServer(chunks, 1000)
  const line = `${sorted.replace('CREATE', 'VALUE')} --max-recv-bytes 2500`
  expect((await tsctl(line, { server })).code).toBe(code)
})

test('under the name etcdctl, the stream is printed as it arrives', async () => {
  await using server = await startServer([[1], [3]])
  const options = { program: 'etcdctl' } as const
  const line = 'get k --prefix --sort-by CREATE --stream'
  expect((await tsctl(line, { server, ...options })).stdout).toBe('k1\n\0\nk3\n\0\n')
  // etcdctl lacks --columns, so that line is checked.
  expect((await tsctl(sorted, { server, ...options })).stdout).toBe('k1\nk2\nk3\n')
})

/** Stores 30 keys, which each of the words sorts into another order. */
async function storeKeys(endpoint: string): Promise<void> {
  for (let index = 0; index < 40; index++)
    await tsctl(`put k${(index * 7) % 30} ${String((index * 11) % 40).repeat(100)}`, {
      server: endpoint,
    })
}

const variants = ['CREATE', 'MODIFY', 'VERSION', 'VALUE', 'VALUE --keys-only', 'VALUE -w json']

async function expectSameAsOneRequest(endpoint: string, flags: string): Promise<void> {
  await storeKeys(endpoint)
  for (const variant of variants) {
    const line = `get k --prefix --sort-by ${variant}`
    const whole = await tsctl(line, { server: endpoint })
    expect(whole.stdout.length).toBeGreaterThan(100)
    expect(await tsctl(`${line} ${flags}`, { server: endpoint }), variant).toEqual(whole)
  }
}

test('the bundled server streams a sorted result that is too large for one message', async () => {
  await using server = await startEmbedded({ storage: 'memory' })
  await expectSameAsOneRequest(server.endpoint, '--stream --max-recv-bytes 5000')
  const keysOnly = 'get k --prefix --sort-by VALUE --keys-only --stream --max-recv-bytes 1000'
  expect((await tsctl(keysOnly, { server })).code).toBe(0)
})

test('a stream of only keys is checked by its values, and prints none', async () => {
  await using server = await startServer([[1], [2], [3]], 1000)
  const line = 'get k --prefix --sort-by VALUE --keys-only --stream --max-recv-bytes 500'
  expect(await tsctl(line, { server })).toEqual({
    code: 0,
    stdout: 'k1\n\nk2\n\nk3\n\n',
    stderr: '',
  })
})

describeWithEtcd('etcd', () => {
  const needsStream = skipWhen(!isEtcdSince('3.7'), 'etcd has RangeStream only since 3.7')
  test('gives each key once and in order', needsStream, async () => {
    await using etcd = await startRealEtcd()
    await expectSameAsOneRequest(etcd.endpoint, '--stream')
  })
})
