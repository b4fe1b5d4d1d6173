// This module starts a cluster of three members, and can make one of them the target of a load.
import path from 'node:path'
import { freePorts } from '../../test/support/network/free-ports.js'
import { RpcClient } from '../load/rpc-client.js'
import {
  type LoadTarget,
  type MeasuredServer,
  type ServerKind,
  startServer,
  tlsFiles,
  tlsFixtures,
  withTls,
} from './servers.js'

type Role = 'leader' | 'follower'

const peerTlsFlags = [
  `--peer-cert-file=${path.join(tlsFixtures, 'server.crt')}`,
  `--peer-key-file=${path.join(tlsFixtures, 'server.key')}`,
  `--peer-trusted-ca-file=${tlsFiles.ca}`,
  '--peer-client-cert-auth',
]

export interface MeasuredCluster extends AsyncDisposable {
  readonly members: readonly MeasuredServer[]
  /** Returns the processor time that all members have used. */
  cpuSeconds(): number
}

/** `usesTls` applies to the clients' `tlsPort` and between members. */
export async function startCluster(
  kind: ServerKind,
  { usesTls }: { usesTls: boolean },
): Promise<MeasuredCluster> {
  const { program, args } = usesTls ? withTls(kind) : kind
  const scheme = usesTls ? 'https' : 'http'
  const peerUrls = (await freePorts(3)).map((port) => `${scheme}://127.0.0.1:${port}`)
  const memberFlags = (peerUrl: string, index: number) => [
    `--name=m${index}`,
    `--listen-peer-urls=${peerUrl}`,
    `--initial-advertise-peer-urls=${peerUrl}`,
    `--initial-cluster=${peerUrls.map((url, i) => `m${i}=${url}`).join(',')}`,
    ...(usesTls ? peerTlsFlags : []),
  ]
  // If a member fails to start, the others may never get a quorum.
  const failure = new AbortController()
  const starts = peerUrls.map((url, index) =>
    startServer(
      { program, args: (at) => [...args(at), ...memberFlags(url, index)] },
      failure.signal,
    ),
  )
  const stop = async () => {
    failure.abort()
    await Promise.allSettled(starts.map(async (start) => (await start)[Symbol.asyncDispose]()))
  }
  try {
    const members = await Promise.all(starts)
    return {
      members,
      cpuSeconds: () => members.reduce((sum, member) => sum + member.cpuSeconds(), 0),
      [Symbol.asyncDispose]: stop,
    }
  } catch (error) {
    await stop()
    throw error
  }
}

/** Returns a member that has `role`. Its processor time is that of all three. */
export async function startThreeMembers(
  kind: ServerKind,
  { role, usesTls }: { role: Role; usesTls: boolean },
): Promise<LoadTarget> {
  const cluster = await startCluster(kind, { usesTls })
  try {
    const { port, tlsPort } = await findMember(cluster.members, role)
    return {
      ...cluster,
      port,
      ...(usesTls && { loadTlsPort: tlsPort }),
      async check() {
        if ((await roleOf(port)) !== role) throw new Error(`the member is no longer a ${role}`)
      },
    }
  } catch (error) {
    await cluster[Symbol.asyncDispose]()
    throw error
  }
}

async function findMember(members: readonly MeasuredServer[], role: Role): Promise<MeasuredServer> {
  for (const member of members) if ((await roleOf(member.port)) === role) return member
  throw new Error(`no member is a ${role}`)
}

async function roleOf(port: number): Promise<Role | undefined> {
  const client = new RpcClient(port)
  const { header, leader } = await client.status({}).finally(() => client.close())
  if (leader === '0') return undefined
  return leader === header?.member_id ? 'leader' : 'follower'
}
