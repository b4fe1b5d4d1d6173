// These tests check that the fast path is invisible to users. However the server behaves, the
// output, the errors and the stored data must be the same as with the full CLI alone.
import { closeSync, openSync } from 'node:fs'
import { constants } from 'node:http2'
import { beforeAll, describe, expect, test } from 'vitest'
import { DescriptorOutput } from '../../../src/platform/streams/descriptor-output.js'
import { PutResponse } from '../../../src/protocol/etcd/gen/rpc.js'
import { RpcError, Status } from '../../../src/protocol/grpc/status.js'
import { run } from '../../support/cli/run.js'
import { createManualClock } from '../../support/clocks/manual-clock.js'
import { ignoreStalls } from '../../support/clocks/stalls.js'
import { deadPort, rawServer, serve } from '../../support/grpc/harness.js'
import { bareServer, sendResponse } from '../../support/grpc/http2-server.js'
import { needsLinux } from '../../support/runner/skipping.js'
import { suiteServer } from '../../support/servers/suite-server.js'
import { createSlowConnectClock, runWithFastPath } from './run.js'

ignoreStalls()

const putPath = '/etcdserverpb.KV/Put'
const ok = PutResponse.encode(PutResponse.fromPartial({ header: { revision: '2' } })).finish()

const servePuts = (handle: () => Promise<Uint8Array>) =>
  serve({ [putPath]: { kind: 'unary', handle } })

describe('with a healthy server', () => {
  const server = suiteServer()
  beforeAll(async () => {
    for (const [key, value] of [
      ['a', '1'],
      ['ab', 'zwei\nZeilen'],
      ['ä', ''],
      ['several-frames', 'x'.repeat(40_000)],
    ] as const) {
      await run(['put', key, value, '--endpoints', server.endpoint], { connection: 'real' })
    }
    await run(['lease', 'grant', '600', '--endpoints', server.endpoint], { connection: 'real' })
    const long = ['put', 'long', 'x'.repeat(100_000), '--endpoints', server.endpoint]
    await run(long, { connection: 'real' })
  })

  test.each([
    ['get a', true],
    ['get ab --print-value-only', true],
    ['get a --keys-only --print-value-only', true],
    ['get ä', true],
    ['get nobody', true],
    ['get several-frames', true],
    ['get a --rev=3 --consistency=s', true],
    ['member list', true],
    ['put a 1', true],
    ['del nobody', true],
    ['get a --prefix', false],
    ['put a 1 --prev-kv', false],
    ['put a 1 --lease=694d81417acd4a0b', false],
    ['put a 1 --lease 0', false],
    ['get a --lease=1', false],
    ['get long', true],
    ['get a --rev=900', false],
    ['get a -w table', false],
    ['get a b', false],
    ['get --nonsense a', false],
  ])('`%s` prints the same as the full CLI', async (line, isFastPath) => {
    const args = [...line.split(' '), `--endpoints=${server.endpoint}`]
    const fullCli = await run(args, { connection: 'real' })
    const { usedFullCli, ...fastPath } = await runWithFastPath(args)
    expect(fastPath).toMatchObject({
      code: fullCli.code,
      stdout: `${fullCli.stdout}`,
      stderr: fullCli.stderr,
    })
    expect(usedFullCli).toBe(!isFastPath)
  })

  test('stores a put', async () => {
    const env = { ETCDCTL_ENDPOINTS: server.endpoint }
    expect(await runWithFastPath(['put', 'new', 'wert ü'], { env })).toMatchObject({
      stdout: 'OK\n',
    })
    expect(await runWithFastPath(['get', 'new'], { env })).toMatchObject({
      stdout: 'new\nwert ü\n',
    })
  })

  test('reports an output error without repeating the write', needsLinux, async () => {
    const env = { ETCDCTL_ENDPOINTS: server.endpoint }
    const full = openSync('/dev/full', 'w')
    const stdout = new DescriptorOutput(full, { isTTY: false })
    const result = await runWithFastPath(['put', 'once', 'v'], { env, stdout })
    closeSync(full)
    expect(result).toMatchObject({ code: 6, usedFullCli: true })
    expect(result.stderr).toMatch(/^the key was written, .*\nError: .*no space left/)
    const stored = await runWithFastPath(['get', 'once', '-w', 'json'], { env })
    expect(JSON.parse(stored.stdout).kvs[0].version).toBe(1)
  })
})

describe('with a failing or unusual server', () => {
  test('reports a server error like the full CLI and sends the write once', async () => {
    let count = 0
    const { port } = await servePuts(async () => {
      count++
      throw new RpcError(Status.permissionDenied, 'etcdserver: permission denied')
    })
    const args = ['put', 'k', 'v', `--endpoints=127.0.0.1:${port}`]
    const fullCli = await run(args, { connection: 'real' })
    expect(await runWithFastPath(args)).toMatchObject({
      code: fullCli.code,
      stderr: fullCli.stderr,
    })
    expect(fullCli.stderr).toContain('permission denied')
    expect(count).toBe(2)
  })

  test.each([
    [4000, { code: 0, stdout: 'OK\n', usedFullCli: false }],
    [5000, { code: 1, stderr: expect.stringMatching(/Error: context deadline exceeded\n$/) }],
  ])('a write whose response takes %i ms is sent once', async (delayMs, expected) => {
    const clock = createManualClock()
    let count = 0
    const { port } = await servePuts(async () => {
      count++
      clock.advance(delayMs)
      return ok
    })
    const args = ['put', 'k', 'v', `--endpoints=127.0.0.1:${port}`]
    expect(await runWithFastPath(args, { clock })).toMatchObject(expected)
    expect(count).toBe(1)
  })

  test('a write falls back if the first endpoint does not respond', async () => {
    const clock = createManualClock()
    const silent = await rawServer((socket) => socket.once('data', () => clock.advance(300)))
    const { port } = await bareServer((stream) => sendResponse(stream, ''))
    const args = ['put', 'k', 'v', `--endpoints=127.0.0.1:${silent},127.0.0.1:${port}`]
    expect(await runWithFastPath(args, { clock })).toMatchObject({ code: 0, usedFullCli: true })
  })

  test('a read is not repeated if connecting and the response each take 200 ms', async () => {
    const clock = createSlowConnectClock(200)
    const { port } = await bareServer((stream) => {
      clock.advance(200)
      sendResponse(stream, '')
    })
    const args = ['get', 'k', `--endpoints=127.0.0.1:${port}`]
    const result = await runWithFastPath(args, { clock })
    expect(result).toMatchObject({ code: 0, usedFullCli: false })
  })

  test.each([
    ['REFUSED_STREAM', constants.NGHTTP2_REFUSED_STREAM, { code: 0, count: 2 }],
    ['INTERNAL_ERROR', constants.NGHTTP2_INTERNAL_ERROR, { code: 1, count: 1 }],
  ])(
    'a write that is reset with %s is repeated only if that is safe',
    async (_, reset, expected) => {
      let count = 0
      const { port } = await bareServer((stream) => {
        if (++count === 1) stream.close(reset)
        else sendResponse(stream, '')
      })
      const { code } = await runWithFastPath(['put', 'k', 'v', `--endpoints=127.0.0.1:${port}`])
      expect({ code, count }).toEqual(expected)
    },
  )

  test('a write completes with trailers that span several frames', async () => {
    const { port } = await bareServer((stream) => {
      const headers = { ':status': 200, 'content-type': 'application/grpc' }
      stream.respond(headers, { waitForTrailers: true })
      const trailers = { 'x-proxy': '~'.repeat(20_000), 'grpc-status': '0' }
      stream.on('wantTrailers', () => stream.sendTrailers(trailers))
      stream.resume().end(Buffer.alloc(5))
    })
    const result = await runWithFastPath(['put', 'k', 'v', `--endpoints=127.0.0.1:${port}`])
    expect(result).toEqual({ code: 0, stdout: 'OK\n', stderr: '', usedFullCli: false })
  })

  test('retries a request that was rejected because there is no leader', async () => {
    let count = 0
    const { port } = await servePuts(async () => {
      if (++count < 3) throw new RpcError(Status.unavailable, 'etcdserver: no leader')
      return ok
    })
    const result = await runWithFastPath(['put', 'k', 'v', `--endpoints=127.0.0.1:${port}`])
    expect(result).toEqual({ code: 0, stdout: 'OK\n', stderr: '', usedFullCli: true })
    expect(count).toBe(3)
  })

  test('supports a server whose HPACK table size is 0', async () => {
    const paths: unknown[] = []
    const respondToAll: Parameters<typeof bareServer>[0] = (stream, _index, headers) => {
      paths.push(headers[':path'])
      sendResponse(stream, '')
    }
    const { port } = await bareServer(respondToAll, { headerTableSize: 0 })
    for (const line of ['get k', 'put k v']) {
      const { code } = await runWithFastPath([...line.split(' '), `--endpoints=127.0.0.1:${port}`])
      expect(code).toBe(0)
    }
    expect(paths).toEqual(['/etcdserverpb.KV/Range', '/etcdserverpb.KV/Put'])
  })

  test.each(['get k', 'put k v'])(
    '`%s` fails like the full CLI if the endpoint is not etcd',
    async (line) => {
      const web = await rawServer((socket) => socket.end('HTTP/1.1 400 Bad Request\r\n\r\n'))
      const fullCliEnv = { ETCDCTL_COMMAND_TIMEOUT: '300ms' }
      for (const port of [await deadPort(), web]) {
        const args = [...line.split(' '), `--endpoints=127.0.0.1:${port}`]
        const { code, stderr } = await run(args, { env: fullCliEnv, connection: 'real' })
        expect(code).toBe(1)
        expect(await runWithFastPath(args, { fullCliEnv })).toEqual({
          code,
          stdout: '',
          stderr,
          usedFullCli: true,
        })
      }
    },
  )

  test('does not resend a write whose connection breaks', async () => {
    let count = 0
    const { port } = await bareServer((stream) => {
      count++
      stream.session?.destroy()
    })
    const args = ['put', 'k', 'v', `--endpoints=127.0.0.1:${port}`]
    const fullCli = await run(args, { connection: 'real' })
    expect(await runWithFastPath(args)).toMatchObject({
      code: fullCli.code,
      stderr: fullCli.stderr,
    })
    expect(fullCli.code).toBe(1)
    expect(count).toBe(2)
  })
})
