// This module starts three etcd members with TLS and authentication. The user `mirror` has only the
// permissions that it reads from docs/guides/mirror.md.
import assert from 'node:assert'
import { readFileSync } from 'node:fs'
import path from 'node:path'
import { run } from '../../../support/cli/run.js'
import { connected, defaults } from '../../../support/clients/connecting.js'
import { freePorts } from '../../../support/network/free-ports.js'
import { eventually, startProcessCluster } from '../../../support/servers/cluster.js'

const projectFile = (name: string): string => path.join(import.meta.dirname, '../../../..', name)

export const cacert = projectFile('fixtures/tls/ca.crt')
export const call = { deadlineMs: 20_000 }

export type SecureCluster = Awaited<ReturnType<typeof startSecureCluster>>

/** `etcdFolder` contains the etcd to run. The default is the one on PATH. */
export async function startSecureCluster(
  role: 'source' | 'destination',
  { etcdFolder, usesJwt }: { etcdFolder: string | undefined; usesJwt: boolean },
) {
  const ports = await freePorts(6)
  const cluster = await startProcessCluster({
    programs: ['etcd', 'etcd', 'etcd'],
    flags: [
      `--cert-file=${projectFile('fixtures/tls/server.crt')}`,
      `--key-file=${projectFile('fixtures/tls/server.key')}`,
      usesJwt
        ? `--auth-token=jwt,sign-method=HS256,priv-key=${cacert},ttl=5s`
        : '--auth-token-ttl=5',
    ],
    locationOf: (index) => ({
      endpoint: `https://127.0.0.1:${ports[index]}`,
      clientUrl: `https://127.0.0.1:${ports[index]}`,
      peerUrl: `http://127.0.0.1:${ports[index + 3]}`,
      within: etcdFolder === undefined ? [] : ['env', `PATH=${etcdFolder}`],
    }),
  })
  try {
    const urls = cluster.endpoints.join(',')
    await enableAuthentication(urls, role === 'source' ? 'prod' : 'dr')
    const root = await connectAsRoot(cluster.endpoints)
    const findLeader = () =>
      eventually('a leader', async () => {
        const { leader } = await root.maintenance.status(call)
        const { members } = await root.cluster.memberList({}, call)
        const name = members.find(({ ID }) => ID === leader)?.name
        const member = cluster.members.find((each) => each.name === name)
        return member && { member, followerId: members.find(({ ID }) => ID !== leader)?.ID ?? '' }
      })
    return {
      urls,
      root,
      version: (await root.maintenance.status(call)).version,
      async killLeader() {
        const { member } = await findLeader()
        await member.stop('SIGKILL')
        await eventually('a new leader', () => root.kv.put({ key: Buffer.from('/other') }, call))
        await member.start()
      },
      moveLeader: () =>
        eventually('a leader transfer', async () => {
          const { member, followerId } = await findLeader()
          await using leader = await connectAsRoot([member.endpoint])
          return await leader.maintenance.moveLeader({ targetID: followerId }, call)
        }),
      async [Symbol.asyncDispose]() {
        await root.close()
        await cluster[Symbol.asyncDispose]()
      },
    }
  } catch (error) {
    await cluster[Symbol.asyncDispose]()
    throw error
  }
}

const connectAsRoot = (endpoints: readonly string[]) =>
  connected(endpoints, { tls: { ...defaults.tls, cacert }, user: { name: 'root', password: 'pw' } })

async function enableAuthentication(urls: string, context: string): Promise<void> {
  const guide = readFileSync(projectFile('docs/guides/mirror.md'), 'utf8')
  const grants = guide.match(new RegExp(`(?<=--context ${context} )role grant-.*`, 'g')) ?? []
  const users = ['root', 'mirror'].flatMap((name) => [
    `role add ${name}`,
    `user add ${name}:pw`,
    `user grant-role ${name} ${name}`,
  ])
  for (const line of [...users, ...grants, 'auth enable']) {
    const args = [...line.split(' '), '--endpoints', urls, '--cacert', cacert]
    const { code, stderr } = await run(args, { connection: 'real' })
    assert.equal(code, 0, stderr)
  }
}
