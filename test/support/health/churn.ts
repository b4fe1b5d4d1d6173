// `assessUnderChurn` runs `status` and `doctor` again and again on a real etcd cluster that has no
// fault, while clients write and compact, and while an operator restarts the members one by one,
// moves the leadership and replaces a member.
//
// One report is true: that a member does not respond or has not started, if that member was stopped
// or not yet serving at some time during the command. Every other unhealthy verdict of `status`,
// and every other failure or health warning of `doctor`, is a false alarm.
import { setTimeout as sleep } from 'node:timers/promises'
import { connected } from '../clients/connecting.js'
import { type ClusterMember, waitForLeader, withMember } from '../servers/cluster.js'
import { seededRandom } from '../values/seeded-random.js'
import { callOptions, PartitionableCluster } from './partitionable-cluster.js'
import { runDoctor, runStatus } from './verdicts.js'

interface ChurnOptions {
  readonly seed: number
  /** The assessments continue until there are this many, and every operation has been made. */
  readonly assessmentCountMin: number
  /** The longest pause between two operations. */
  readonly pauseMsMax: number
  /** The number of assessments that run at the same time. */
  readonly concurrency: number
  /** Whether the machine may be starved. The leader then resigns before it is stopped. */
  readonly isPatient?: boolean
  onProgress?(assessmentCount: number, falseAlarms: readonly string[]): void
}

export async function assessUnderChurn(options: ChurnOptions) {
  const { isPatient = false } = options
  await using cluster = await PartitionableCluster.start({
    hasProxies: false,
    avoidsElections: isPatient,
  })
  const counts = { assessments: 0, trueReports: 0, compared: 0, writes: 0, compactions: 0 }
  const operations = { restarts: 0, leaderMoves: 0, replacements: 0 }
  const falseAlarms: string[] = []
  const outages: { member: ClusterMember; endMs: number }[] = []
  const stop = new AbortController()

  async function whileAbsent(member: ClusterMember, work: () => Promise<unknown>): Promise<void> {
    const outage = { member, endMs: Number.POSITIVE_INFINITY }
    outages.push(outage)
    await work()
    outage.endMs = performance.now()
  }

  async function write(seed: number): Promise<void> {
    const random = seededRandom(seed)
    while (!stop.signal.aborted) {
      const member = cluster.members[random(cluster.members.length)]
      await using connection = await connected(member?.endpoint ?? '')
      const { kv } = connection
      try {
        let revision = '0'
        for (let left = 50 + random(400); left > 0 && !stop.signal.aborted; left--) {
          const key = Buffer.from(`/load/${random(50)}`)
          const { header } = await (random(4) === 0
            ? kv.deleteRange({ key }, { deadlineMs: 1000 })
            : kv.put({ key, value: Buffer.from(`${left}`) }, { deadlineMs: 1000 }))
          revision = header?.revision ?? '0'
          counts.writes++
        }
        await kv.compact({ revision }, { deadlineMs: 1000 })
        counts.compactions++
      } catch {
        // The member is restarting or is a learner, so the next batch goes to another one.
      }
    }
  }

  async function operate(): Promise<void> {
    const random = seededRandom(options.seed)
    const rest = () => sleep(random(options.pauseMsMax))
    do {
      for (const member of cluster.members) {
        await rest()
        if (isPatient) await cluster.resign(member)
        await whileAbsent(member, async () => {
          await member.stop(random(2) === 0 ? 'SIGTERM' : 'SIGKILL')
          await cluster.start(member)
        })
        operations.restarts++
      }
      await rest()
      const leader = await waitForLeader(cluster.members)
      const targetID = await cluster.idOf(cluster.members.find((it) => it !== leader) ?? leader)
      await withMember(leader, ({ maintenance }) =>
        maintenance.moveLeader({ targetID: targetID ?? '0' }, callOptions),
      ).then(
        () => operations.leaderMoves++,
        () => {},
      )
      await rest()
      const learner = await cluster.newMember()
      await whileAbsent(learner, async () =>
        cluster.join(await cluster.add({ isLearner: true, member: learner })),
      )
      const ID = (await cluster.idOf(learner)) ?? '0'
      await rest()
      await cluster.request(async (it) => {
        const { members } = await it.cluster.memberList({}, callOptions)
        const isPromoted = members.some((member) => member.ID === ID && !member.isLearner)
        return isPromoted || it.cluster.memberPromote({ ID }, callOptions)
      })
      await rest()
      const removed = cluster.members[random(3)] ?? learner
      if (isPatient) await cluster.resign(removed)
      await whileAbsent(removed, () => cluster.remove(removed))
      operations.replacements++
    } while (counts.assessments < options.assessmentCountMin && !stop.signal.aborted)
  }

  async function assess(): Promise<void> {
    const startMs = performance.now()
    const endpoints = cluster.members.map(({ endpoint }) => endpoint)
    const flags = [`--endpoints=${endpoints}`, `--timeout=${isPatient ? 60 : 5}s`]
    const [status, doctor] = await Promise.all([runStatus(flags), runDoctor(flags)])
    const absent = outages.filter(({ endMs }) => endMs >= startMs).map(({ member }) => member)
    const isTrueRow = (row: string) =>
      /no answer/.test(row) &&
      (/not started yet/.test(row)
        ? absent.length > 0
        : absent.some((it) => row.startsWith(`${it.name} `)))
    const isTrueProblem = ({ problem, seen }: (typeof doctor.problems)[number]) =>
      problem === 'memberDown' &&
      absent.some(({ name, peerUrl }) => seen.includes(` ${name} `) || seen.includes(peerUrl))
    const { isHealthy, unhealthyRows, summary } = status
    const isStatusTrue =
      isHealthy ||
      (unhealthyRows.length > 0 &&
        unhealthyRows.every(isTrueRow) &&
        !/no quorum|alarm/.test(summary))
    if (!isStatusTrue) falseAlarms.push(`status: ${status.shown}`)
    for (const problem of doctor.problems.filter((it) => !isTrueProblem(it)))
      falseAlarms.push(`doctor: ${problem.problem}: ${problem.seen}`)
    counts.assessments++
    if (!isHealthy || doctor.problems.length > 0) counts.trueReports++
    if (/same hash/.test(doctor.consistency ?? '')) counts.compared++
    options.onProgress?.(counts.assessments, falseAlarms)
  }

  async function keepAssessing(): Promise<void> {
    while (!stop.signal.aborted) await assess()
  }

  const assessors = Array.from({ length: options.concurrency }, keepAssessing)
  const tasks = [operate(), ...assessors, write(options.seed + 1), write(options.seed + 2)]
  const results = await Promise.allSettled(tasks.map((task) => task.finally(() => stop.abort())))
  for (const result of results) if (result.status === 'rejected') throw result.reason
  return { ...counts, ...operations, falseAlarms }
}
