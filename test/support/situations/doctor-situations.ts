// This module has the situations of `doctor` that concern members, logins and stored values.
import type { Connection } from '../../../src/connection/connection.js'
import { prefixRange } from '../../../src/protocol/etcd/key-range.js'
import { slowSyncWrapper } from '../disks/slow-disk.js'
import { freePorts } from '../network/free-ports.js'
import { waitForLeader } from '../servers/cluster.js'
import { knownWriters, startLoad } from '../workloads/known-load.js'
import type { Situation } from './situation.js'

/** A member that is slow only because of other work on the machine must not count as down. */
export const doctorArgs = ['doctor', '--timeout=10s']
const args = doctorArgs

/** Adds root, and the user `app` who may use /app/. Returns the password of both. */
export async function enableAuth({ auth }: Connection): Promise<string> {
  const password = 'made-up'
  for (const name of ['root', 'app']) {
    await auth.userAdd({ name, password })
    await auth.roleAdd({ name })
    await auth.userGrantRole({ user: name, role: name })
  }
  const perm = { permType: 2, ...prefixRange(Buffer.from('/app/')) } as const
  await auth.roleGrantPermission({ name: 'app', perm })
  await auth.authEnable()
  return password
}

/** The smallest Kubernetes object: an envelope with the type `v1 Pod` and no contents. */
const pod = Buffer.from('k8s\0\x0a\x09\x0a\x02v1\x12\x03Pod\x12\x00', 'latin1')

export const doctorSituations: readonly Situation[] = [
  {
    name: 'an idle cluster',
    args,
    finding: 'none',
    create: (resources) => resources.startCluster(3),
  },
  {
    name: 'a busy cluster',
    args,
    finding: 'none',
    async create(resources) {
      const { endpoints } = await resources.startCluster(3)
      resources.own(startLoad(await resources.connect(endpoints), Object.values(knownWriters)))
      return { endpoints }
    },
  },
  {
    name: 'an idle member with authentication',
    args,
    finding: 'none',
    isQuick: true,
    async create(resources) {
      const { endpoints } = await resources.startCluster(1)
      const password = await enableAuth(await resources.connect(endpoints))
      return { endpoints, flags: [`--user=app:${password}`] }
    },
  },
  {
    name: 'a stopped member',
    args,
    finding: { problem: 'memberDown', message: /^member m3 / },
    async create(resources) {
      const { endpoints, members } = await resources.startCluster(3)
      await members[2]?.stop()
      await waitForLeader(members)
      return {
        endpoints: endpoints.slice(0, 2),
        followAdvice: async () => void (await members[2]?.start()),
        areCommandsFallback: true,
      }
    },
  },
  {
    name: 'a lost majority',
    args,
    finding: { problem: 'noMajority', message: /^only 1 of 3 / },
    async create(resources) {
      const { endpoints, members } = await resources.startCluster(3)
      const stopped = members.slice(1)
      await Promise.all(stopped.map((member) => member.stop('SIGKILL')))
      const followAdvice = async (): Promise<undefined> => {
        await Promise.all(stopped.map((member) => member.start()))
        await waitForLeader(members)
      }
      return { endpoints: endpoints.slice(0, 1), followAdvice }
    },
  },
  {
    name: 'a slow disk in an idle cluster',
    args,
    finding: { problem: 'slowDisk', message: /^member m2 / },
    alsoAllowed: ['slowWrite', 'slowRead'],
    async create(resources) {
      const ports = await freePorts(6)
      const wrapper = [...slowSyncWrapper]
      const { endpoints, members } = await resources.startCluster(3, {
        locationOf: (at) => ({
          endpoint: `127.0.0.1:${ports[at]}`,
          clientUrl: `http://127.0.0.1:${ports[at]}`,
          peerUrl: `http://127.0.0.1:${ports[at + 3]}`,
          within: at === 1 ? wrapper : [],
        }),
      })
      // A restart without the wrapper stands for the move to another disk.
      const followAdvice = async (): Promise<undefined> => {
        await members[1]?.stop()
        wrapper.length = 0
        await members[1]?.start()
        await waitForLeader(members)
      }
      return { endpoints, followAdvice }
    },
  },
  {
    name: 'a login that takes longer than --dial-timeout',
    args,
    finding: { problem: 'loginTimeout' },
    alsoAllowed: ['slowLogin'],
    async create(resources) {
      const { endpoints } = await resources.startCluster(1, { flags: ['--bcrypt-cost=13'] })
      const password = await enableAuth(await resources.connect(endpoints))
      const user = `--user=root:${password}`
      return {
        endpoints,
        flags: [user, '--dial-timeout=150ms'],
        followAdvice: async ({ remedy }) => [user, ...(remedy?.match(/--dial-timeout=\w+/) ?? [])],
      }
    },
  },
  {
    name: 'an alarm of corruption',
    args,
    finding: { problem: 'corrupt' },
    async create(resources) {
      const { endpoints } = await resources.startCluster(1)
      const { kv, maintenance } = await resources.connect(endpoints)
      const { header } = await maintenance.status()
      await maintenance.alarm({ action: 1, memberID: header?.member_id ?? '0', alarm: 2 })
      return { endpoints, verifyRecovery: () => kv.put({ key: Buffer.from('next') }) }
    },
  },
  {
    name: 'a malformed Kubernetes object',
    args: ['doctor'],
    finding: { problem: 'malformedObject', message: /: \/registry\/pods\/shop\/copy$/ },
    async create(resources) {
      const { endpoints } = await resources.startCluster(1)
      const { kv } = await resources.connect(endpoints)
      const key = Buffer.from('/registry/pods/shop/copy')
      await kv.put({ key: Buffer.from('/registry/pods/shop/web'), value: pod })
      await kv.put({ key, value: Buffer.concat([pod, Buffer.from('\n')]) })
      return {
        endpoints,
        flags: [`--from=http://${endpoints[0]}`],
        followAdvice: async () => void (await kv.deleteRange({ key })),
      }
    },
  },
]
