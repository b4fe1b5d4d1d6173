// Tests the gRPC client against a real etcd, with hand-encoded requests, because grpc-go is the
// peer that matters most.
import { type ChildProcess, spawn } from 'node:child_process'
import { once } from 'node:events'
import { afterAll, beforeAll, expect, test } from 'vitest'
import { suiteDir } from '../../support/disks/test-dirs.js'
import { deadPort, failure, open } from '../../support/grpc/harness.js'
import { describeWithEtcd } from '../../support/servers/real-etcd.js'

const range = '/etcdserverpb.KV/Range'
const put = '/etcdserverpb.KV/Put'
const watch = '/etcdserverpb.Watch/Watch'

/** Encodes a length-delimited protobuf field. */
function field(number: number, value: Buffer | string): Buffer {
  const bytes = Buffer.from(value)
  const length: number[] = []
  let rest = bytes.length
  for (; rest > 127; rest >>>= 7) length.push((rest & 127) | 128)
  return Buffer.concat([Buffer.from([(number << 3) | 2, ...length, rest]), bytes])
}

describeWithEtcd('a real etcd', () => {
  let etcd: ChildProcess | undefined
  const dir = suiteDir()
  let address = { host: '127.0.0.1', port: 0 }

  beforeAll(async () => {
    address = { host: '127.0.0.1', port: await deadPort() }
    const url = `http://127.0.0.1:${address.port}`
    const peer = `http://127.0.0.1:${await deadPort()}`
    const flags = ['--data-dir', dir, '--listen-client-urls', url, '--advertise-client-urls', url]
    const peers = ['--listen-peer-urls', peer, '--initial-advertise-peer-urls', peer]
    const cluster = ['--initial-cluster', `default=${peer}`]
    const env = { PATH: process.env.PATH }
    etcd = spawn('etcd', [...flags, ...peers, ...cluster], { env, stdio: 'ignore' })
  })

  afterAll(async () => {
    if (etcd !== undefined && etcd.exitCode === null) {
      etcd.kill('SIGKILL')
      await once(etcd, 'exit')
    }
  })

  test('a call made before etcd listens waits for the connection', async () => {
    const channel = open(address)
    const response = await channel.unary(range, field(1, 'nothing'), { idempotent: true })
    expect(response.length).toBeGreaterThan(0)
  })

  test('values of sizes up to the limit of etcd can be put and read back', async () => {
    const channel = open(address)
    for (const size of [0, 1, 20_000, 1_500_000]) {
      const value = Buffer.alloc(size, 120)
      await channel.unary(put, Buffer.concat([field(1, 'k'), field(2, value)]))
      const response = await channel.unary(range, field(1, 'k'), { deadlineMs: 60_000 })
      expect(response.includes(value)).toBe(true)
    }
  })

  test('errors arrive with their code and message', async () => {
    const channel = open(address)
    expect(await failure(channel.unary(put, Buffer.alloc(0)))).toMatchObject({
      code: 3,
      details: 'etcdserver: key is not provided',
    })
    const large = Buffer.concat([field(1, 'k'), field(2, Buffer.alloc(3_000_000))])
    const error = await failure(channel.unary(put, large))
    expect(error.code).toBe(8)
    expect(error.details).toMatch(/received message larger than max \(\d+ vs\. \d+\)/)
    expect(await failure(channel.unary('/etcdserverpb.KV/Nope', Buffer.alloc(0)))).toMatchObject({
      code: 12,
      details: 'unknown method Nope for service etcdserverpb.KV',
    })
    expect(await failure(channel.unary('/a.B/C', Buffer.alloc(0)))).toMatchObject({
      code: 12,
      details: 'unknown service a.B',
    })
  })

  test('a watch receives puts, and canceling it leaves the connection usable', async () => {
    const channel = open(address)
    const stream = channel.stream(watch)
    const responses = stream[Symbol.asyncIterator]()
    await stream.write(field(1, field(1, 'w')))
    await responses.next() // This is the response that confirms the creation of the watch.
    for (let i = 0; i < 20; i++) {
      await channel.unary(put, Buffer.concat([field(1, 'w'), field(2, `value ${i}`)]))
      const { value } = await responses.next()
      expect(value.includes(`value ${i}`)).toBe(true)
    }
    stream.cancel()
    await expect(responses.next()).rejects.toMatchObject({ code: 1 })
    expect((await channel.unary(range, field(1, 'w'))).includes('value 19')).toBe(true)
  })

  test('a 20 MB response arrives complete unless it exceeds the receive limit', async () => {
    const channel = open(address)
    for (let i = 0; i < 20; i++) {
      const value = Buffer.alloc(1_000_000, i)
      await channel.unary(put, Buffer.concat([field(1, `big/${i}`), field(2, value)]))
    }
    const all = Buffer.concat([field(1, 'big/'), field(2, 'big0')])
    const response = await channel.unary(range, all)
    expect(response.length).toBeGreaterThan(20_000_000)
    const limited = open(address, { receiveMaxBytes: 4 * 1024 * 1024 })
    const error = await failure(limited.unary(range, all))
    expect(error.details).toBe(
      `grpc: received message larger than max (${response.length} vs. 4194304)`,
    )
  })

  test('a thousand concurrent calls succeed', async () => {
    const channel = open(address)
    const calls = Array.from({ length: 1000 }, () => channel.unary(range, field(1, 'nothing')))
    expect((await Promise.all(calls)).length).toBe(1000)
  })
})
