// Tests our peer transport against a real etcd. A minimal fake follower joins as a learner after
// the real leader has compacted its log.
import { expect, test } from 'vitest'
import { type Message, MessageType } from '../../../src/protocol/etcd/gen/raft.js'
import { PutRequest } from '../../../src/protocol/etcd/gen/rpc.js'
import { getMembers, getVersion } from '../../../src/server/peer/client.js'
import { encodeLogEntry, requestField } from '../../../src/server/proposer.js'
import { waitForSnapshots } from '../../support/servers/etcd-snapshots.js'
import { describeWithEtcd, freePorts, startRealEtcd } from '../../support/servers/real-etcd.js'
import {
  raftMessage,
  startTestMember,
  type TestMember,
  until,
  wakeWaiters,
} from './test-members.js'

const timeoutMs = 60_000
/** bbolt's magic number, which follows the 16-byte page header at the start of a database file. */
const bboltMagic = Buffer.from('edda0ced', 'hex')

/** Responds to the leader like a follower that accepts everything that it receives. */
function follow(member: TestMember, message: Message): void {
  const reply = { from: message.to, to: message.from, term: message.term }
  const send = (fields: Partial<Message>) =>
    member.transport.send([raftMessage({ ...reply, ...fields })])
  if (message.type === MessageType.MsgHeartbeat) {
    const context = message.context === undefined ? {} : { context: message.context }
    send({ type: MessageType.MsgHeartbeatResp, ...context })
  } else if (message.type === MessageType.MsgSnap) {
    send({ type: MessageType.MsgAppResp, index: message.snapshot?.metadata?.index ?? 0 })
  } else if (message.type === MessageType.MsgApp) {
    const hasSnapshot = member.received.some(({ type }) => type === MessageType.MsgSnap)
    const last = message.entries.at(-1)?.Index ?? message.index
    send(
      hasSnapshot
        ? { type: MessageType.MsgAppResp, index: last }
        : { type: MessageType.MsgAppResp, index: message.index, reject: true },
    )
  }
}

describeWithEtcd('with a real etcd leader', () => {
  test('a learner receives a snapshot, then new writes, and can propose writes itself', async () => {
    const [realPort = 0, ownPort = 0] = await freePorts(2)
    const realUrl = `http://127.0.0.1:${realPort}`
    const ownUrl = `http://127.0.0.1:${ownPort}`
    await using etcd = await startRealEtcd({
      flags: [
        `--listen-peer-urls=${realUrl}`,
        `--initial-advertise-peer-urls=${realUrl}`,
        `--initial-cluster=default=${realUrl}`,
        '--snapshot-count=5',
      ],
    })
    for (let i = 0; i < 12; i++) await etcd.etcdctl(['put', `k${i}`, 'v'.repeat(1_000)])
    // etcd compacts its log after it has recorded a snapshot, so this waits for the next one.
    await waitForSnapshots(etcd, 2)
    await etcd.etcdctl(['member', 'add', 't', '--learner', `--peer-urls=${ownUrl}`])
    const { clusterId, members } = await getMembers([realUrl], { timeoutMs })
    const ownId = members.find(({ isLearner }) => isLearner)?.id ?? 0n
    const leader = members.find(({ isLearner }) => !isLearner)?.id ?? 0n
    const { etcdserver, etcdcluster } = await getVersion(realUrl, { timeoutMs })
    expect(etcdcluster).toBe(etcdserver.replace(/\d+$/, '0'))

    let database = Buffer.alloc(0)
    await using member = await startTestMember({
      id: ownId,
      listen: { host: '127.0.0.1', port: ownPort },
      parts: { clusterId },
      handlers: {
        step(message) {
          member.received.push(message)
          follow(member, message)
          wakeWaiters()
        },
        async receiveSnapshot(_, body) {
          const chunks: Buffer[] = []
          for await (const chunk of body) chunks.push(chunk)
          database = Buffer.concat(chunks)
        },
      },
    })
    member.transport.addPeer(leader, [realUrl])

    const snapshot = await member.message(({ type }) => type === MessageType.MsgSnap)
    expect(database.subarray(16, 20)).toEqual(bboltMagic)
    expect(database.length % 4096).toBe(0)
    expect(snapshot.snapshot?.metadata?.conf_state).toMatchObject({
      voters: [leader],
      learners: [ownId],
    })

    await etcd.etcdctl(['put', 'after', 'the-snapshot'])
    const append = await member.message(({ entries }) =>
      entries.some(({ Data }) => Data?.includes('the-snapshot') === true),
    )
    expect(append).toMatchObject({ type: MessageType.MsgApp, from: leader, to: ownId })
    await until(() => member.transport.activeSince(leader) !== undefined)

    // The leader commits a proposal that is tied to its term, and replicates it back.
    const put = PutRequest.encode(PutRequest.fromPartial({ key: Buffer.from('from-learner') }))
    const Data = encodeLogEntry({ id: 1n, identity: undefined }, requestField.put, put.finish())
    const entries = [{ Type: 0 as const, Term: 0, Index: 0, Data }]
    const proposal = {
      type: MessageType.MsgProp,
      from: ownId,
      to: leader,
      term: append.term,
      entries,
    }
    member.transport.send([raftMessage(proposal)])
    await member.message(
      ({ type, entries: appended }) =>
        type === MessageType.MsgApp &&
        appended.some(({ Data }) => Data?.includes('from-learner') === true),
    )
    expect(member.removedCount).toBe(0)

    await etcd.etcdctl(['member', 'remove', ownId.toString(16)])
    await until(() => member.removedCount > 0)
  })
})
