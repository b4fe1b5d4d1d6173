// Tests tsctl behind etcd's grpc-proxy. Read commands must print the same as against the cluster
// itself, and features that the proxy lacks must not be reported as failures.
import { afterAll, beforeAll, describe, expect, test, vi } from 'vitest'
import type { Connection } from '../../src/connection/connect.js'
import { openChangeFeed } from '../../src/data/backup/agent/change-feed.js'
import { systemClock } from '../../src/platform/time/clock.js'
import { openEnd } from '../../src/protocol/etcd/key-order.js'
import { prefixRange } from '../../src/protocol/etcd/key-range.js'
import { run } from '../support/cli/run.js'
import { connected } from '../support/clients/connecting.js'
import { ignoreStalls } from '../support/clocks/stalls.js'
import { suiteResource } from '../support/runner/suite-resource.js'
import { startEmbedded } from '../support/servers/embedded.js'
import { describeWithEtcd, startGrpcProxy, startRealEtcd } from '../support/servers/real-etcd.js'

ignoreStalls()

describeWithEtcd('behind etcd grpc-proxy', () => {
  const etcd = suiteResource(() => startRealEtcd())
  let proxy: Awaited<ReturnType<typeof startGrpcProxy>>
  beforeAll(async () => {
    for (const [key, value] of Object.entries({ '/a/x': '1', '/a/y': '2', last: 'z' })) {
      await etcd.etcdctl(['put', key, value])
    }
    proxy = await startGrpcProxy(etcd.endpoint)
  })
  afterAll(() => proxy?.[Symbol.asyncDispose]())

  const runAt = async (line: string, endpoint = proxy.endpoint) => {
    const args = [...line.split(' '), `--endpoints=${endpoint}`]
    const { code, stdout, stderr } = await run(args, { connection: 'real' })
    return { code, stdout: `${stdout}`.replaceAll(endpoint, 'HERE'), stderr }
  }

  async function expectSameAsDirect(line: string): Promise<void> {
    const direct = await runAt(line, etcd.endpoint)
    expect(direct, line).toMatchObject({ code: 0, stderr: '' })
    expect(await runAt(line), line).toEqual(direct)
  }

  test('read commands print the same as against etcd directly', async () => {
    for (const line of [
      ...['get /a --prefix', 'get /a/x --rev 2 -w json', 'ls', 'ls /a/', 'find --value 2', 'du'],
      ...['export /a', 'diff /a --from 2', 'wait last', 'history /a/'],
    ])
      await expectSameAsDirect(line)
  })

  test('doctor and status report healthy although the proxy does not list members', async () => {
    const { code, stdout } = await runAt('doctor')
    expect([code, stdout]).toEqual([
      0,
      expect.stringMatching(/^ok +quorum .*grpc-proxy hides the members.*$/m),
    ])
    const status = await runAt('status')
    expect(status).toMatchObject({ code: 0, stderr: '' })
    expect(status.stdout).toMatch(/ - +healthy .*\n1 of 1 endpoints healthy .*\n$/)
  })

  // Each reader is more than one response behind, while another watch has the same range.
  describe('a backlog', () => {
    const range = prefixRange(Buffer.from('/backlog/'))
    const count = 1100
    let connection: Connection
    let from: number
    const expected = () => Array.from({ length: count }, (_, index) => from + index)
    beforeAll(async () => {
      connection = await connected(proxy.endpoint)
      const key = Buffer.from('/backlog/k')
      const puts = Array.from({ length: count }, () => connection.kv.put({ key }))
      from = Math.min(...(await Promise.all(puts)).map(({ header }) => Number(header?.revision)))
      for (const liveRange of [range, { key: openEnd, range_end: openEnd }])
        await connection.watch(liveRange)[Symbol.asyncIterator]().next()
      return () => connection.close()
    })

    test('is delivered completely by a watch', async () => {
      const revisions: number[] = []
      for await (const { events } of connection.watch({ ...range, start_revision: `${from}` })) {
        revisions.push(...events.map(({ kv }) => Number(kv?.mod_revision)))
        if (revisions.length >= count) break
      }
      expect(revisions).toEqual(expected())
    })

    test('is delivered completely as past events', async () => {
      const revisions: number[] = []
      const span = { range, from, to: from + count - 1, onIndivisible: vi.fn() }
      for await (const changes of connection.pastEvents(span))
        revisions.push(...changes.map(({ revision }) => revision))
      expect(span.onIndivisible).toHaveBeenCalled()
      expect(revisions).toEqual(expected())
    })

    test('is delivered completely to the backup agent', async () => {
      const { signal } = new AbortController()
      const deps = { connection, clock: systemClock, signal, isFragmented: false }
      const feed = await openChangeFeed(deps, from)
      const revisions: number[] = []
      for await (const { changes } of feed.batches()) {
        revisions.push(...changes.map(({ revision }) => revision))
        if (revisions.length >= count) break
      }
      feed.close()
      expect(feed.describeSender()).toContain('proxy')
      expect(revisions).toEqual(expected())
    })
  })

  // Unlike old releases of etcd, the bundled server is expected to respond to progress requests.
  test('past events end although the proxy ignores progress requests', async () => {
    await using server = await startEmbedded({ storage: 'memory' })
    await using ownProxy = await startGrpcProxy(`127.0.0.1:${server.port}`)
    await using connection = await connected(ownProxy.endpoint)
    for (const key of ['a', 'b']) await connection.kv.put({ key: Buffer.from(key) })
    const span = { range: prefixRange(Buffer.from('a')), from: 1, to: 3 }
    const revisions: number[] = []
    for await (const changes of connection.pastEvents(span))
      revisions.push(...changes.map(({ revision }) => revision))
    expect(revisions).toEqual([2])
  })
})
