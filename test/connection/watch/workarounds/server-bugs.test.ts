// Tests that the bugs of an etcd version are recognized, and that every kind of watch reports the
// compaction that etcd 3.4.23 hides, while a fixed server gets no refusal.
import { describe, expect, test } from 'vitest'
import type { Connection, Watch } from '../../../../src/connection/connect.js'
import { throwIfCompacted } from '../../../../src/connection/watch/workarounds/compaction-check.js'
import {
  bugsOfVersion,
  fetchServerBugs,
} from '../../../../src/connection/watch/workarounds/server-bugs.js'
import { RangeRequest, StatusResponse } from '../../../../src/protocol/etcd/gen/rpc.js'
import { EtcdError } from '../../../../src/protocol/etcd/rpc-errors.js'
import { type StartServer, startBundled, startReal } from '../../../sdk/client/on-both-servers.js'
import { connected } from '../../../support/clients/connecting.js'
import { startCuttingProxy } from '../../../support/network/cutting-proxy.js'
import { isEtcdSince } from '../../../support/servers/etcd-version.js'
import { describeWithEtcd } from '../../../support/servers/real-etcd.js'

const key = Buffer.from('k')

test.each([
  ['', true, true, true],
  ['3.3.27', true, true, true],
  ['3.4.24', true, true, true],
  ['3.4.25', false, true, true],
  ['3.4.31', false, false, true],
  ['3.4.36', false, false, false],
  ['3.5.7', true, true, true],
  ['3.5.12', false, true, true],
  ['3.5.17', false, false, true],
  ['3.5.18', false, false, false],
  ['3.6.0-rc.1', false, false, false],
  ['4.0.0', false, false, false],
])(
  'the bugs of version "%s"',
  (version, sendsEarlyProgress, withholdsProgress, hidesCompaction) => {
    expect(bugsOfVersion(version)).toEqual({
      sendsEarlyProgress,
      withholdsProgress,
      hidesCompaction,
    })
  },
)

test.each([
  ['1', true],
  ['2', false],
  ['3', true],
])('in a cluster of two versions, member %s hides compactions: %s', async (memberId, expected) => {
  let callCount = 0
  const unary = async () => {
    const [member_id, version] = callCount++ % 2 === 0 ? ['1', '3.4.23'] : ['2', '3.5.21']
    const status = StatusResponse.fromPartial({ header: { member_id }, version })
    return Buffer.from(StatusResponse.encode(status).finish())
  }
  expect((await fetchServerBugs({ unary }, memberId, {})).hidesCompaction).toBe(expected)
})

test('a server that reveals its version only to root has none of the bugs', async () => {
  const unary = () => Promise.reject(new EtcdError('permissionDenied'))
  expect(await fetchServerBugs({ unary }, '1', {})).toEqual(bugsOfVersion('3.6.0'))
})

test.each([11, 12, 26, 27, 123_456])('reads find the compaction revision %i', async (expected) => {
  const unary = async (_path: string, request: Uint8Array) => {
    if (Number(RangeRequest.decode(request).revision) < expected) throw new EtcdError('compacted')
    return Buffer.alloc(0)
  }
  const check = throwIfCompacted({ unary }, { key, revision: 10n }, {})
  await expect(check).rejects.toMatchObject({ compactRevision: expected })
})

test('a read that is rejected does not rule out a compaction', async () => {
  const check = (code: 'permissionDenied' | 'futureRevision') =>
    throwIfCompacted(
      { unary: () => Promise.reject(new EtcdError(code)) },
      { key, revision: 9n },
      {},
    )
  await expect(check('permissionDenied')).rejects.toMatchObject({ code: 'permissionDenied' })
  await expect(check('futureRevision')).resolves.toBeUndefined()
})

/** Returns 'delete' or 'compacted', whichever a watch reports first. */
async function firstOutcome(responses: ReturnType<Watch[typeof Symbol.asyncIterator]>) {
  for (;;) {
    const { value } = await responses.next()
    if (value.canceled) return value.compact_revision === '3' ? 'compacted' : value.cancel_reason
    if (value.events.length > 0) return value.events[0].kv.mod_revision === '3' ? 'delete' : 'later'
  }
}

async function firstPastEvent(connection: Connection) {
  const span = { range: { key, range_end: Buffer.alloc(0) }, from: 3, to: 4 }
  for await (const [first] of connection.pastEvents(span)) return first
  return undefined
}

async function firstStreamedChange(connection: Connection) {
  const stream = await connection.changeStream({ isFragmented: false, answerMaxBytes: 10_000 })
  stream.watch(1, 3)
  for await (const { changes } of stream.answers()) if (changes.length > 0) return changes[0]
  return undefined
}

/** Deletes a key at revision 3 and compacts there, while a watch is disconnected. */
async function outcomesOfCompactedDeletion(start: StartServer) {
  await using server = await start()
  await using proxy = await startCuttingProxy({ target: { host: '127.0.0.1', port: server.port } })
  await using direct = await connected(server.endpoint)
  await using proxied = await connected(`127.0.0.1:${proxy.port}`)
  await direct.kv.put({ key })
  const resumed = proxied.watch({ key })[Symbol.asyncIterator]()
  await resumed.next()
  proxy.refuse()
  await direct.kv.deleteRange({ key })
  await direct.kv.compact({ revision: '3', physical: true })
  await direct.kv.put({ key })
  proxy.resume()
  const create = { key, start_revision: '3' }
  const afterRead = direct.watch(create, { baseline: { revision: 2n } })
  const outcomeOf = (pending: ReturnType<typeof firstPastEvent>) =>
    pending.then(
      (change) => (change?.isDeletion ? 'delete' : 'later'),
      (error: EtcdError) => error.code,
    )
  return {
    resumed: await firstOutcome(resumed),
    afterRead: await firstOutcome(afterRead[Symbol.asyncIterator]()),
    pastEvents: await outcomeOf(firstPastEvent(direct)),
    changeStream: await outcomeOf(firstStreamedChange(direct)),
    named: await firstOutcome(direct.watch(create)[Symbol.asyncIterator]()),
  }
}

describe('a deletion at the compaction revision', () => {
  test('is delivered by a fixed server', async () => {
    const outcomes = await outcomesOfCompactedDeletion(startBundled)
    expect(new Set(Object.values(outcomes))).toEqual(new Set(['delete']))
  })

  describeWithEtcd('on a real etcd', () => {
    test('is delivered, or before the fix reported as a compaction unless it was named', async () => {
      const isFixed = isEtcdSince(isEtcdSince('3.5') ? '3.5.18' : '3.4.36')
      const unnamed = isFixed ? 'delete' : 'compacted'
      expect(await outcomesOfCompactedDeletion(startReal)).toEqual({
        resumed: unnamed,
        afterRead: unnamed,
        pastEvents: unnamed,
        changeStream: unnamed,
        named: isFixed ? 'delete' : 'later',
      })
    })
  })
})
