// Tests mutual TLS authentication between members, both among our own and with a real etcd.
import { readFileSync } from 'node:fs'
import path from 'node:path'
import { describe, expect, test } from 'vitest'
import { getMembers } from '../../../src/server/peer/client.js'
import { describeWithEtcd, freePorts, startRealEtcd } from '../../support/servers/real-etcd.js'
import { connect, raftMessage, startTestMember, until } from './test-members.js'

const fixtures = path.join(import.meta.dirname, '../../../fixtures/tls')
const pem = (name: string): string => readFileSync(path.join(fixtures, name), 'latin1')
const ca = pem('ca.crt')
/** Members use one certificate for both the client and the server role. */
const certAndKey = { cert: pem('server.crt'), key: pem('server.key') }
const tls = { ca, ...certAndKey }
const listenTls = { ca, ...certAndKey, requireClientCert: true }

/** A certificate signed by a CA that no member here trusts. */
const untrusted = { ca, cert: pem('members/stranger.crt'), key: pem('members/key.pem') }
const badCertificate = 'remote error: tls: bad certificate'

const a = 1n
const b = 2n
const secure = (id: bigint, port = 0) => ({
  id,
  scheme: 'https' as const,
  listen: { host: '127.0.0.1', port, tls: listenTls },
  parts: { tls },
})

describe('members with certificates', () => {
  test('exchange messages', async () => {
    await using left = await startTestMember(secure(a))
    await using right = await startTestMember(secure(b))
    await connect(left, right, { a, b })
    left.transport.send([raftMessage({ from: a, to: b, index: 7 })])
    await right.message(({ index }) => index === 7)
    const { members } = await getMembers([right.url], { timeoutMs: 60_000, tls })
    expect(members).toEqual([])
  })

  test.each([
    ['without a certificate', { ca }],
    ['that do not trust the CA', certAndKey],
  ])('do not communicate with members %s', async (_, clientTls) => {
    await using left = await startTestMember({ ...secure(a), parts: { tls: clientTls } })
    await using right = await startTestMember(secure(b))
    left.transport.addPeer(b, [right.url])
    left.transport.send([raftMessage({ from: a, to: b })])
    await until(() => left.unreachable.includes(b))
    expect(right.received).toEqual([])
    await expect(getMembers([right.url], { timeoutMs: 60_000, tls: clientTls })).rejects.toThrow()
  })

  test("report a rejected certificate with etcd's error text", async () => {
    await using member = await startTestMember(secure(a))
    const request = getMembers([member.url], { timeoutMs: 60_000, tls: untrusted })
    await expect(request).rejects.toThrow(badCertificate)
  })

  test('reject plain-text connections', async () => {
    await using member = await startTestMember(secure(a))
    const plain = member.url.replace('https', 'http')
    await expect(getMembers([plain], { timeoutMs: 60_000 })).rejects.toThrow()
  })
})

describeWithEtcd('a real member with certificates', () => {
  test('exchanges messages with ours in both directions', async () => {
    const [realPort = 0, ownPort = 0] = await freePorts(2)
    const realUrl = `https://127.0.0.1:${realPort}`
    await using etcd = await startRealEtcd({
      flags: [
        `--listen-peer-urls=${realUrl}`,
        `--initial-advertise-peer-urls=${realUrl}`,
        `--initial-cluster=default=${realUrl}`,
        `--peer-cert-file=${path.join(fixtures, 'server.crt')}`,
        `--peer-key-file=${path.join(fixtures, 'server.key')}`,
        `--peer-trusted-ca-file=${path.join(fixtures, 'ca.crt')}`,
        '--peer-client-cert-auth',
      ],
    })
    const refused = getMembers([realUrl], { timeoutMs: 60_000, tls: untrusted })
    // The alert depends on the version of Go that etcd was built with.
    await expect(refused).rejects.toThrow(
      /remote error: tls: (bad certificate|unknown certificate authority)/,
    )
    const ownUrl = `https://127.0.0.1:${ownPort}`
    await etcd.etcdctl(['member', 'add', 't', '--learner', `--peer-urls=${ownUrl}`])
    const { clusterId, members } = await getMembers([realUrl], { timeoutMs: 60_000, tls })
    const ownId = members.find(({ isLearner }) => isLearner)?.id ?? 0n
    const leader = members.find(({ isLearner }) => !isLearner)?.id ?? 0n
    const options = secure(ownId, ownPort)
    await using member = await startTestMember({ ...options, parts: { clusterId, tls } })
    member.transport.addPeer(leader, [realUrl])
    await until(() => member.transport.activeSince(leader) !== undefined)
    await member.message(({ from }) => from === leader)
  })
})
