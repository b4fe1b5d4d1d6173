// This module lists the faults of a stopped member, each with the way to follow its remedy.
import assert from 'node:assert'
import { chmodSync, readFileSync, rmSync, truncateSync, writeFileSync } from 'node:fs'
import type { Connection } from '../../../src/connection/connection.js'
import { eventually } from '../../support/servers/cluster.js'
import { bytes, callOptions, type Drill, retry } from './drill.js'
import {
  enableAuth,
  listSegments,
  raiseNoSpace,
  startWithPurgedWal,
  startWithTwoSegments,
} from './healthy-kinds.js'
import type { Kind } from './kind.js'
import type { Member } from './member.js'

/** Returns the commands in a text, each of which ends its line. */
const commandsIn = (text: string): string[] =>
  text.match(/(?<=: |^ {2,5})(tsctl|mv|chown|chmod|mount|ETCDCTL_API=2) .*/gm) ?? []

async function pasteCommands(drill: Drill, _subject: Member, remedy: string): Promise<void> {
  assert(commandsIn(remedy).length > 0, 'the remedy has a command')
  for (const command of commandsIn(remedy)) await drill.shell(command)
}

/** Runs the printed salvage and restore. */
async function salvage(drill: Drill, subject: Member, remedy: string): Promise<void> {
  const [save, restore] = commandsIn(remedy).filter((command) => command.includes(' snapshot '))
  const report = await drill.shell(`${save} || [ $? = 7 ]`)
  await drill.shell(restore ?? 'false')
  // A salvage that says what it has lost is followed by a comparison with its own result.
  if (report.includes('Nothing is missing')) return
  await subject.start()
  await drill.stop(subject)
}

const marker = 'marked-value'

/** Stops a member whose last writes include a value that starts with `marker`. */
async function stopWithMarker(drill: Drill, started?: Member): Promise<Member> {
  const subject = started ?? (await drill.start())
  await drill.put(subject, '/app/marked', marker.padEnd(1500, 'x'))
  for (let i = drill.choices.below(4); i > 0; i--)
    await drill.put(subject, `/app/last-${i}`, `${i}`)
  return drill.stop(subject)
}

/** Calls `edit` for each place at which the file has `text`. */
function editAt(file: string, text: string, edit: (content: Buffer, at: number) => void): void {
  const content = readFileSync(file)
  assert(content.includes(text), `${file} has ${text}`)
  for (let at = content.indexOf(text); at >= 0; at = content.indexOf(text, at + 1))
    edit(content, at)
  writeFileSync(file, content)
}

const fillNextSector = (fill: number | string) => (content: Buffer, at: number) => {
  const start = Math.ceil((at + marker.length) / 512) * 512
  content.fill(fill, start, start + 512)
}

function damaged(
  name: string,
  problem: string,
  damage: (subject: Member, drill: Drill) => unknown,
  start?: (drill: Drill) => Promise<Member>,
): Kind {
  return {
    name,
    problem,
    async create(drill) {
      const subject = await stopWithMarker(drill, await start?.(drill))
      await damage(subject, drill)
      return subject
    },
    repair: salvage,
  }
}

const tearValue = ({ database }: Member) => editAt(database, marker, fillNextSector(0))
const lastSegment = (subject: Member): string => listSegments(subject).at(-1) ?? ''
const startWithSnapshots = (drill: Drill) => drill.start({ flags: ['--snapshot-count=10'] })

/** Keeps a copy of the database as `old.db`, and then writes past several Raft snapshots. */
async function startWithOldCopy(drill: Drill): Promise<Member> {
  const subject = await drill.stop(await startWithSnapshots(drill))
  await drill.shell(`cp ${subject.database} old.db`)
  await subject.start()
  await drill.write(subject)
  return subject
}

const damageKinds: readonly Kind[] = [
  damaged('zeroed sector in a value', 'wrongValues', tearValue),
  damaged('changed bytes in a value', 'wrongValues', ({ database }) =>
    editAt(database, marker, fillNextSector('y')),
  ),
  damaged('changed key', 'wrongValues', ({ database }) =>
    editAt(database, '/app/marked', (content, at) => content.write('/app/masked', at)),
  ),
  damaged('changed version of a key', 'wrongValues', ({ database }) =>
    // The version is followed by the tag and the two-byte length of the value.
    editAt(database, marker, (content, at) => content.writeUInt8(9, at - 4)),
  ),
  damaged('torn value with a purged WAL', 'wrongValues', tearValue, startWithPurgedWal),
  damaged('torn value with --wal-dir', 'wrongValues', tearValue, (drill) =>
    drill.start({ prepare: (subject) => Object.assign(subject, { walDir: `${drill.dir}/wal` }) }),
  ),
  damaged(
    'database of another cluster',
    'wrongValues',
    async (subject, drill) => {
      const other = await drill.addMember()
      await other.start()
      await drill.write(other, 20)
      await other.stop()
      await drill.shell(`cp ${other.database} ${subject.database}`)
    },
    (drill) => drill.start({ flags: ['--snapshot-count=10000'] }),
  ),
  damaged('lost meta pages', 'damagedDatabase', ({ database }) =>
    writeFileSync(database, readFileSync(database).fill(0, 0, 8192)),
  ),
  damaged('truncated database', 'damagedDatabase', ({ database }) =>
    truncateSync(database, 12_288),
  ),
  damaged('missing database', 'missingDatabase', (it) => rmSync(it.database), startWithSnapshots),
  damaged(
    'database older than the Raft snapshot',
    'outdatedDatabase',
    ({ database }, drill) => drill.shell(`cp old.db ${database}`),
    startWithOldCopy,
  ),
  damaged('changed bytes in the WAL', 'damagedLog', (subject) =>
    editAt(lastSegment(subject), marker, fillNextSector('y')),
  ),
  damaged(
    'missing last WAL segment',
    'shortLog',
    (subject) => rmSync(lastSegment(subject)),
    startWithTwoSegments,
  ),
  damaged(
    'missing .snap files',
    'damagedSnapFile',
    ({ dataDir }, drill) => drill.shell(`rm ${dataDir}/member/snap/*.snap`),
    startWithPurgedWal,
  ),
  {
    name: 'hole in the WAL',
    problem: 'damagedLog',
    async create(drill) {
      const flags = ['--snapshot-count=10000', '--backend-batch-interval=1h']
      const subject = await drill.start({ flags })
      await drill.put(subject, '/app/marked', marker.padEnd(1500, 'x'))
      await drill.write(subject)
      await drill.stop(subject, { signal: 'SIGKILL' })
      editAt(lastSegment(subject), marker, fillNextSector(0))
      return subject
    },
    repair: salvage,
  },
]

const writes = {
  put: ({ kv }: Connection) => kv.put({ key: bytes('/app/lost'), value: bytes('new') }),
  deletion: ({ kv }: Connection) => kv.deleteRange({ key: bytes('/app/lost') }),
  transaction: ({ kv }: Connection) =>
    kv.txn({
      compare: [{ key: bytes('/app/lost'), version: '1' }],
      success: [{ request_put: { key: bytes('/app/lost'), value: bytes('new') } }],
    }),
}

/** As etcd 3.5.0 to 3.5.2 could, the member stores the consistent index of a write without it. */
function lostWrite(
  write: keyof typeof writes,
  condition: string,
  start: (drill: Drill) => Promise<Member>,
): Kind {
  return {
    name: `lost ${write} with ${condition}`,
    problem: 'wrongValues',
    async create(drill) {
      const subject = await start(drill)
      subject.flags = [...subject.flags, '--snapshot-count=10000']
      await drill.put(subject, '/app/lost', 'old')
      await subject.stop()
      const old = readFileSync(subject.database)
      await subject.start()
      await subject.call<unknown>(writes[write])
      await drill.stop(subject)
      const key = 'consistent_index'
      let index = 0n
      editAt(subject.database, key, (content, at) => {
        const found = content.readBigUInt64BE(at + key.length)
        if (found > index && found < 2n ** 32n) index = found
      })
      writeFileSync(subject.database, old)
      editAt(subject.database, key, (content, at) =>
        content.writeBigUInt64BE(index, at + key.length),
      )
      await subject.start()
      for (const name of ['/later/1', '/later/2']) await drill.put(subject, name, name)
      await subject.stop()
      return subject
    },
    async repair(drill, subject, remedy) {
      await salvage(drill, subject, remedy)
      // As the remedy says, the write stays lost.
      await subject.start()
      await drill.stop(subject)
    },
  }
}

async function startWithDeniedWrite(drill: Drill): Promise<Member> {
  const subject = await enableAuth(await drill.start())
  await subject.call(({ kv }) => kv.put({ key: bytes('/guest') }).catch(() => {}), 'guest')
  return subject
}

async function disarm(drill: Drill, subject: Member): Promise<void> {
  subject.flags = [...subject.flags, '--quota-backend-bytes=100000000']
  await subject.start()
  await drill.shell(`tsctl --endpoints ${subject.clientUrl} alarm disarm`)
  await subject.stop()
}

const nobody = 65_534

function unusable(name: string, problem: string, command: string): Kind {
  return {
    name,
    problem,
    requires: 'root',
    async create(drill) {
      const prepare = async (subject: Member): Promise<void> => {
        chmodSync(drill.dir, 0o755)
        await drill.shell(`install -d -o ${nobody} -g ${nobody} -m 700 ${subject.dataDir}`)
        subject.uid = nobody
      }
      const subject = await drill.stop(await drill.start({ prepare }))
      await drill.shell(`cd ${subject.dataDir} && ${command}`)
      return subject
    },
    repair: pasteCommands,
  }
}

/** `command` runs on a small file system that holds the member. Its own files go to other/. */
function onSmallDisk(name: string, problem: string, command: string): Kind {
  return {
    name,
    problem,
    requires: 'mounts',
    async create(drill) {
      await drill.shell('mkdir disk && mount -t tmpfs -o size=150m,nr_inodes=50 none disk')
      drill.cleanups.push(() => drill.shell('umount -l disk'))
      const prepare = (it: Member) => Object.assign(it, { dataDir: `${drill.dir}/disk/etcd` })
      const subject = await drill.stop(await drill.start({ prepare }))
      await drill.shell(`cd disk && mkdir other && { ${command}; true; }`)
      return subject
    },
    repair: (drill, subject, remedy) =>
      problem === 'readOnlyDisk'
        ? pasteCommands(drill, subject, remedy)
        : drill.shell('rm -r disk/other'),
  }
}

const removed = (name: string, { isLeader }: { isLeader: boolean }): Kind => ({
  name,
  problem: 'removedMember',
  async create(drill) {
    const subject = await drill.start({ size: 3 })
    const [, other = subject] = drill.members
    const idOf = async (member: Member) =>
      (await member.call(({ maintenance }) => maintenance.status())).header?.member_id ?? ''
    const ID = await idOf(subject)
    const leader = BigInt(isLeader ? ID : await idOf(other)).toString(16)
    const endpoints = drill.members.map(({ clientUrl }) => clientUrl)
    await retry(() => drill.shell(`tsctl --endpoints ${endpoints} move-leader ${leader}`))
    await other.call(({ cluster }) =>
      eventually('the removal', async () => {
        await cluster.memberRemove({ ID }, callOptions).catch(() => {})
        return (await cluster.memberList({})).members.length === 2 || undefined
      }),
    )
    await eventually('the exit', async () => !subject.isRunning || undefined)
    return drill.stop(subject, { source: other })
  },
  async repair(drill, subject, remedy) {
    let output = ''
    for (const command of commandsIn(remedy)) output = await retry(() => drill.shell(command))
    const cluster = /ETCD_INITIAL_CLUSTER="(.*)"/.exec(output)?.[1]
    const settings = [`--initial-cluster=${cluster}`, '--initial-cluster-state=existing']
    subject.flags = [...subject.flags, ...settings]
    await subject.start()
    await retry(() => drill.shell(/tsctl .*member promote.*/.exec(output)?.[0] ?? 'false'))
    await drill.stop(subject)
  },
})

async function takeRaftSnapshot(drill: Drill, subject: Member): Promise<void> {
  await subject.start(['--snapshot-count=1'])
  await drill.stop(subject)
}

function v2Client(name: string, problem: string, request: { path: string; method: string }): Kind {
  return {
    name,
    problem,
    requires: 'v2',
    async create(drill) {
      const subject = await drill.stop(await drill.start({ flags: ['--snapshot-count=10000'] }))
      await subject.start(['--enable-v2'])
      const response = await fetch(`${subject.clientUrl}${request.path}`, request)
      assert(response.ok, await response.text())
      await drill.stop(subject)
      if (problem === 'v2Keys') await takeRaftSnapshot(drill, subject)
      subject.program = drill.programs.upgrade ?? subject.program
      return subject
    },
    async repair(drill, subject, remedy) {
      const upgrade = subject.program
      subject.program = drill.programs.server
      if (commandsIn(remedy).length > 0) {
        await subject.start(['--enable-v2'])
        await pasteCommands(drill, subject, remedy)
        await subject.stop()
      }
      await takeRaftSnapshot(drill, subject)
      subject.program = upgrade
    },
  }
}

const v2Write = { method: 'PUT', path: '/v2/keys/network/config?value=1' }

export const faultKinds: readonly Kind[] = [
  ...damageKinds,
  lostWrite('put', 'a large WAL', startWithTwoSegments),
  lostWrite('deletion', 'a purged WAL', startWithPurgedWal),
  lostWrite('transaction', 'a purged WAL', startWithPurgedWal),
  lostWrite('put', 'authentication', startWithDeniedWrite),
  {
    name: 'NOSPACE alarm',
    problem: 'noSpace',
    create: async (drill) => drill.stop(await raiseNoSpace(drill), { signal: 'SIGKILL' }),
    repair: disarm,
  },
  {
    name: 'CORRUPT alarm',
    problem: 'corrupt',
    async create(drill) {
      const subject = await drill.start()
      drill.expected = await drill.readKeys(subject)
      await subject.call(({ maintenance }) =>
        maintenance.alarm({ action: 1, alarm: 2, memberID: '1' }),
      )
      await subject.stop('SIGKILL')
      return subject
    },
    repair: disarm,
  },
  unusable('.touch file of root', 'wrongOwner', 'touch member/snap/.touch'),
  unusable('closed parent directory', 'closedParent', 'chmod 700 ..'),
  unusable('files of root', 'wrongOwner', 'chown -R 0:0 member'),
  unusable('data directory of root', 'wrongOwner', 'chown 0:0 . && chmod 755 .'),
  unusable('read-only database', 'wrongMode', 'chmod 400 member/snap/db'),
  {
    ...onSmallDisk('full disk', 'fullDisk', 'cat /dev/zero >other/log'),
    async observe(_drill, subject) {
      subject.spawn()
      if (!(await subject.waitUntilServing())) return subject.exitReason
      // The database has free pages for a few writes.
      const put = { key: bytes('/load'), value: Buffer.alloc(500_000) }
      await subject.call(({ kv }) => kv.put(put, callOptions)).catch(() => {})
      await eventually('the exit', async () => !subject.isRunning || undefined)
      return subject.exitReason
    },
  },
  onSmallDisk('no free inodes', 'noInodes', 'touch $(seq -f other/%g 60)'),
  onSmallDisk('read-only file system', 'readOnlyDisk', 'mount -o remount,ro .'),
  {
    name: 'proxy directory',
    problem: 'proxyDirectory',
    async create(drill) {
      const subject = await drill.stop(await drill.start())
      await drill.shell(`mkdir ${subject.dataDir}/proxy`)
      return subject
    },
    repair: pasteCommands,
  },
  removed('removed leader', { isLeader: true }),
  removed('removed follower', { isLeader: false }),
  v2Client('v2 keys', 'v2Keys', v2Write),
  v2Client('v2 write in the WAL', 'v2Writes', v2Write),
  v2Client('/health with --enable-v2', 'v2Reads', { method: 'GET', path: '/health' }),
]
