// This module damages members of a real etcd cluster, has `Operator` follow what `doctor` prints,
// and checks the cluster. It then does it all again, on the recovered cluster.
//
// One, two or three members are damaged, or the only one. The directories are plain, linked,
// mounted or have a separate WAL, and the backup is fresh, stale or missing. Afterwards, the
// members must form one cluster with equal hashes, reuse no revision, and have every write that any
// source had.
import type { Member, Program } from '../stopped-member/member.js'
import { type Damage, damages } from './damage.js'
import { Operator } from './operator.js'
import { type Layout, Site } from './site.js'

export const backupAges = ['fresh', 'stale', 'none'] as const

export interface Scenario {
  readonly size: number
  readonly damagedCount: number
  readonly layout: Layout
  readonly backup: (typeof backupAges)[number]
}

/** Returns what was damaged and followed in each round. Throws with the operator's transcript. */
export async function drillRecovery(
  scenario: Scenario,
  { seed, server }: { seed: number; server: Program },
): Promise<string[]> {
  await using site = await Site.create(seed, { ...scenario, server })
  return await withTranscript(site, async () => {
    await site.startAll()
    if (scenario.backup !== 'none') {
      const flags = `--endpoints ${site.endpoints} --backup ${site.backupDir}`
      await site.shell(`tsctl context set prod ${flags} && tsctl context use prod`)
    }
    const rounds = [await runRound(site, scenario, true), await runRound(site, scenario, false)]
    await site.writeKeys(1)
    return rounds
  })
}

export async function withTranscript<T>(site: Site, work: () => Promise<T>): Promise<T> {
  try {
    return await work()
  } catch (cause) {
    throw new Error(`${site.transcript.slice(-12).join('\n')}\n${cause}`, { cause })
  }
}

/** What one member or the backup holds after the damage. */
interface Remains {
  /** The revision up to which its database is complete, or undefined if that is lost. */
  readonly database: number | undefined
  /** The revision at which its WAL ends, or undefined if that is lost. */
  readonly wal: number | undefined
}

async function runRound(site: Site, scenario: Scenario, isFirst: boolean): Promise<string> {
  const { choices, members } = site
  const remains: Remains[] = []
  const write = () => site.writeKeys(choices.between(5, 25))
  await write()
  if (scenario.backup !== 'none') await site.backUp()
  if (scenario.backup === 'stale') {
    await site.stopBackup()
    remains.push({ database: site.lastRevision, wal: undefined })
  }
  await write()

  // One member falls behind, so that the choice of the source matters.
  const reached = new Map<Member, number>()
  if (members.length > 1 && choices.oneIn(2)) {
    const lagging = choices.pick(members)
    await lagging.stop()
    reached.set(lagging, site.lastRevision)
    await write()
  }
  if (scenario.backup === 'fresh') {
    await site.backUp()
    remains.push({ database: site.lastRevision, wal: undefined })
  }

  const operator = new Operator(site)
  const chosen = chooseDamages(site, scenario, { needsDatabase: !isFirst && remains.length === 0 })
  const isPowerLoss = choices.oneIn(2)
  await Promise.all(
    members.map(async (member) => {
      const damage = chosen.get(member)
      // Only after a clean stop does the database have the last writes without the WAL.
      const signal = damage?.keepsWal === false ? 'SIGTERM' : 'SIGKILL'
      if (damage !== undefined || isPowerLoss) await member.stop(signal)
    }),
  )
  for (const member of members) {
    const damage = chosen.get(member)
    damage?.apply(member)
    if (damage !== undefined) operator.damaged.add(member)
    const revision = reached.get(member) ?? site.lastRevision
    const { keepsDatabase = true, keepsWal = true } = damage ?? {}
    remains.push({
      database: keepsDatabase ? revision : undefined,
      wal: keepsWal ? revision : undefined,
    })
  }

  await operator.recover()
  await site.checkRecovered(Math.max(...remains.flatMap((it) => [it.database ?? 0, it.wal ?? 0])))
  const names = [...chosen].map(([member, { name }]) => `${member.name} ${name}`)
  return `${names.join(', ')}: ${operator.plans.join(', ')}`
}

/**
 * The first member keeps a directory on which `doctor` can run. The WAL of a restored cluster lacks
 * the earlier keys, so with `needsDatabase` that member also keeps its database.
 */
function chooseDamages(
  { choices, members }: Site,
  { damagedCount }: Scenario,
  { needsDatabase }: { needsDatabase: boolean },
): Map<Member, Damage> {
  const chosen = new Map<Member, Damage>()
  while (chosen.size < damagedCount) {
    const member = choices.pick(members.filter((it) => !chosen.has(it)))
    const isPossible = (damage: Damage): boolean =>
      chosen.size > 0 ||
      (damage !== damages.disk &&
        (damage.keepsDatabase || !needsDatabase || damagedCount < members.length))
    chosen.set(member, choices.pick(Object.values<Damage>(damages).filter(isPossible)))
  }
  return chosen
}
