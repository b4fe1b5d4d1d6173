// This module lists the histories of a healthy member, on which `doctor --from` must not fail.
import { readdirSync, rmSync } from 'node:fs'
import { eventually } from '../../support/servers/cluster.js'
import { bytes, callOptions, type Drill, retry } from './drill.js'
import type { Kind } from './kind.js'
import { type Member, password } from './member.js'

const anySignal = ({ choices }: Drill) => ({
  signal: choices.pick(['SIGTERM', 'SIGKILL'] as const),
})

/** Sometimes restarts the member and writes again, and then stops it in either way. */
async function finish(drill: Drill, subject: Member): Promise<Member> {
  if (drill.choices.oneIn(2)) {
    await subject.stop(anySignal(drill).signal)
    await subject.start()
  }
  if (drill.choices.oneIn(2)) await drill.write(subject)
  return drill.stop(subject, anySignal(drill))
}

async function compact(drill: Drill, member: Member): Promise<void> {
  await member.call(async ({ kv }) => {
    const { header } = await kv.range({ key: bytes('/') })
    const revision = `${Number(header?.revision) - drill.choices.pick([0, 0, 5])}`
    await kv.compact({ revision, physical: drill.choices.oneIn(2) })
  })
}

/** Writes `count` values from several clients, to keys that are not compared. */
function flood(member: Member, { count, sizeBytes }: { count: number; sizeBytes: number }) {
  let next = 0
  return member.call(({ kv }) =>
    Promise.all(
      Array.from({ length: sizeBytes > 1000 ? 2 : 50 }, async () => {
        while (next < count) {
          const request = {
            key: bytes(`/load/${next % 7}`),
            value: Buffer.alloc(sizeBytes, `${next++},`),
          }
          await retry(() => kv.put(request, callOptions))
        }
      }),
    ),
  )
}

export const listSegments = ({ dataDir, walDir = `${dataDir}/member/wal` }: Member): string[] =>
  readdirSync(walDir)
    .filter((name) => name.endsWith('.wal'))
    .sort()
    .map((name) => `${walDir}/${name}`)

/** Starts a member whose WAL has a second segment, with a Raft snapshot in it. */
export async function startWithTwoSegments(drill: Drill): Promise<Member> {
  const subject = await drill.start({ flags: ['--snapshot-count=10'] })
  await flood(subject, { count: 66, sizeBytes: 1_000_000 })
  await drill.write(subject)
  return subject
}

export async function startWithPurgedWal(drill: Drill): Promise<Member> {
  const subject = await startWithTwoSegments(drill)
  await subject.stop()
  // A server deletes its oldest segment in the same way, but only once it has more than five.
  rmSync(listSegments(subject)[0] ?? '')
  await subject.start()
  return subject
}

const restored = (name: string, flags: string): Kind => ({
  name,
  async create(drill) {
    const subject = await drill.start()
    if (drill.choices.oneIn(2)) await compact(drill, subject)
    await drill.shell(`tsctl --endpoints ${subject.clientUrl} snapshot save backup.db`)
    await subject.stop()
    subject.dataDir += '.restored'
    await drill.shell(
      `tsctl snapshot restore backup.db --data-dir ${subject.dataDir} --name m1 ${flags} ` +
        `--initial-cluster m1=${subject.peerUrl} --initial-advertise-peer-urls ${subject.peerUrl}`,
    )
    await subject.start()
    return finish(drill, subject)
  },
})

/** Adds a member to the cluster of `first`, without starting it. */
async function addLearner(drill: Drill, first: Member): Promise<Member> {
  const learner = await drill.addMember()
  const request = { peerURLs: [learner.peerUrl], isLearner: true }
  await first.call(({ cluster }) => retry(() => cluster.memberAdd(request)))
  const urls = drill.members.map(({ name, peerUrl }) => `${name}=${peerUrl}`)
  learner.flags = [`--initial-cluster=${urls}`, '--initial-cluster-state=existing']
  return learner
}

const catchUp = (drill: Drill, member: Member, leader: Member) =>
  eventually('the member catches up', async () => {
    const keys = await drill.readKeys(member, { serializable: true })
    return keys === (await drill.readKeys(leader)) || undefined
  })

/** For a member that refuses writes on purpose. */
const observeReads: NonNullable<Kind['observe']> = async (drill, subject) => {
  await subject.start()
  await eventually('the keys', async () => {
    return (await drill.readKeys(subject, { serializable: true })) === drill.expected || undefined
  })
  return undefined
}

export async function raiseNoSpace(drill: Drill): Promise<Member> {
  const subject = await drill.start({ flags: ['--quota-backend-bytes=2000000'] })
  await subject.call(async ({ kv, maintenance }) => {
    const put = () => kv.put({ key: bytes('/load'), value: Buffer.alloc(200_000, 'x') })
    await eventually('the alarm', async () => {
      await put().catch(() => {})
      return (await maintenance.alarm({})).alarms[0]
    })
    await kv.deleteRange({ key: bytes('/load') })
  })
  return subject
}

/** Enables authentication, with the users root and guest. The guest has no permissions. */
export async function enableAuth(subject: Member): Promise<Member> {
  await subject.call(async ({ auth }) => {
    for (const name of ['root', 'guest']) {
      await auth.userAdd({ name, password })
      await auth.roleAdd({ name })
      await auth.userGrantRole({ user: name, role: name })
    }
    await auth.authEnable()
  })
  subject.usesAuth = true
  return subject
}

export const healthyKinds: readonly Kind[] = [
  { name: 'clean stop', create: async (drill) => drill.stop(await drill.start()) },
  {
    name: 'kill -9 under writes',
    async create(drill) {
      const subject = await drill.start({ flags: ['--backend-batch-interval=2ms'] })
      drill.expected = await drill.readKeys(subject)
      const lastCount = drill.choices.between(50, 600)
      let count = 0
      await subject.call(({ kv }) => {
        const writers = Array.from({ length: 8 }, async (_, i) => {
          while (count < lastCount)
            await kv.put({ key: bytes(`/load/${i}`), value: Buffer.alloc(3000, `${count++},`) })
          await subject.stop('SIGKILL')
        })
        return Promise.any(writers)
      })
      return subject
    },
  },
  {
    name: 'compactions',
    async create(drill) {
      const subject = await drill.start()
      await compact(drill, subject)
      await drill.write(subject)
      await compact(drill, subject)
      return finish(drill, subject)
    },
  },
  {
    name: 'defragmentation',
    async create(drill) {
      const subject = await drill.start()
      await compact(drill, subject)
      await subject.call(({ maintenance }) => maintenance.defragment())
      return finish(drill, subject)
    },
  },
  {
    name: 'leases that expire',
    async create(drill) {
      const subject = await drill.start()
      await subject.call(async ({ kv, lease }) => {
        for (const TTL of ['600', '2']) {
          const { ID } = await lease.leaseGrant({ TTL })
          await kv.put({ key: bytes(`/app/lease-${TTL}`), lease: ID })
          await kv.put({ key: bytes('/app/no-lease'), lease: '7' }).catch(() => {})
        }
        const read = () => kv.range({ key: bytes('/app/lease-2') })
        await eventually('the expiry', async () => (await read()).count === '0' || undefined)
      })
      return finish(drill, subject)
    },
  },
  {
    name: 'denied writes',
    async create(drill) {
      const subject = await drill.start()
      await enableAuth(subject)
      const tryPut = () =>
        subject.call(({ kv }) => kv.put({ key: bytes('/guest') }).catch(() => {}), 'guest')
      await tryPut()
      const perm = { permType: 2 as const, key: bytes('/guest') }
      await subject.call(({ auth }) => auth.roleGrantPermission({ name: 'guest', perm }))
      if (drill.choices.oneIn(2)) await tryPut()
      return finish(drill, subject)
    },
  },
  {
    name: 'disarmed NOSPACE alarm',
    async create(drill) {
      const subject = await raiseNoSpace(drill)
      await subject.stop()
      subject.flags = [...subject.flags, '--quota-backend-bytes=100000000']
      await subject.start()
      await drill.shell(`tsctl --endpoints ${subject.clientUrl} alarm disarm`)
      return finish(drill, subject)
    },
  },
  {
    name: 'purged WAL',
    async create(drill) {
      const subject = await startWithPurgedWal(drill)
      if (drill.choices.oneIn(2)) await compact(drill, subject)
      return finish(drill, subject)
    },
  },
  {
    name: 'purged WAL with changes of permissions',
    async create(drill) {
      const subject = await enableAuth(await startWithPurgedWal(drill))
      for (const key of [bytes('/app/3'), bytes('/app/4')]) {
        const tryPut = () => subject.call(({ kv }) => kv.put({ key }).catch(() => {}), 'guest')
        await tryPut()
        await drill.write(subject)
        const perm = { permType: 2 as const, key }
        await subject.call(({ auth }) => auth.roleGrantPermission({ name: 'guest', perm }))
        if (drill.choices.oneIn(2)) await tryPut()
      }
      return finish(drill, subject)
    },
  },
  {
    name: 'follower',
    create: async (drill) => finish(drill, await drill.start({ size: 3 })),
  },
  {
    name: 'snapshot from the leader',
    async create(drill) {
      const subject = await drill.start({ size: 3, flags: ['--snapshot-count=100'] })
      const [, other = subject] = drill.members
      await subject.stop()
      // A leader keeps 5,000 entries for slow followers.
      await flood(other, { count: 5300, sizeBytes: 10 })
      await drill.write(other)
      await subject.start()
      await catchUp(drill, subject, other)
      return finish(drill, subject)
    },
  },
  {
    name: 'learner',
    async create(drill) {
      const first = await drill.start()
      const learner = await addLearner(drill, first)
      await learner.start()
      await drill.write(first)
      await catchUp(drill, learner, first)
      return drill.stop(learner, { ...anySignal(drill), source: first })
    },
    observe: observeReads,
  },
  {
    name: 'member added after the last write',
    async create(drill) {
      const subject = await drill.start()
      await addLearner(drill, subject)
      return drill.stop(subject)
    },
  },
  restored('restored snapshot', ''),
  restored('restored with --bump-revision', '--bump-revision 1000000 --mark-compacted'),
  {
    name: '--force-new-cluster',
    async create(drill) {
      const subject = await drill.start({ size: 3 })
      for (const member of drill.members) await member.stop()
      await subject.start(['--force-new-cluster'])
      await drill.write(subject)
      return drill.stop(subject)
    },
  },
  {
    name: 'separate --wal-dir',
    async create(drill) {
      const prepare = (subject: Member) => Object.assign(subject, { walDir: `${drill.dir}/wal` })
      return finish(drill, await drill.start({ prepare }))
    },
  },
  {
    name: 'stray files',
    async create(drill) {
      const subject = await drill.stop(await drill.start())
      await drill.shell(
        `cd ${subject.dataDir} && mkdir lost+found && cd member && ` +
          'touch notes snap/db.tmp.1 snap/copy.snap wal/copy.wal',
      )
      return subject
    },
  },
  {
    name: 'downgrade',
    requires: 'downgrade',
    async create(drill) {
      const subject = await drill.start()
      const readStatus = () => subject.call(({ maintenance }) => maintenance.status())
      const target = `3.${Number((await readStatus()).version.split('.')[1]) - 1}`
      const command = `tsctl --endpoints ${subject.clientUrl} downgrade enable ${target}`
      const waitFor = (what: string, { isOld }: { isOld: boolean }) =>
        eventually(what, async () => {
          const { storageVersion, version } = await readStatus()
          return storageVersion.startsWith(isOld ? target : version.slice(0, 3)) || undefined
        })
      await waitFor('the storage version', { isOld: false })
      await retry(() => drill.shell(command))
      await waitFor('the downgrade', { isOld: true })
      await drill.stop(subject)
      subject.program = drill.programs.downgrade ?? subject.program
      if (drill.choices.oneIn(2)) return subject
      await subject.start()
      return finish(drill, subject)
    },
  },
]
