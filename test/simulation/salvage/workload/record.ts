// This module runs a seeded workload on a real etcd, kills it, and returns its files and history.
// The seed determines the requests, but the placement of pages also depends on etcd.
//
// A workload has puts, deletions, transactions, leases, compactions, users and roles. Some also
// include authentication, a restart, a defragmentation or a restore.
import assert from 'node:assert'
import path from 'node:path'
import type { Record as WalRecord } from '../../../../src/protocol/etcd/gen/wal.js'
import { temporaryDir } from '../../../support/disks/temporary-dir.js'
import { Choices } from '../choices.js'
import { type Directory, readDirectory } from '../directory.js'
import type { Step } from '../model.js'
import { entryIndexes, readWalRecords } from '../wal-image.js'
import { AuthRequests, toggleAuthentication } from './auth-requests.js'
import { compact, grantLease, kubernetesWrite, randomWrite, revokeLease } from './key-requests.js'
import { ObservedMember, type Request } from './observed-member.js'

export interface Recording {
  readonly plan: WorkloadPlan
  readonly steps: readonly Step[]
  readonly database: Buffer
  /** Oldest first. The last one is the file as it was before the last commit. */
  readonly earlierDatabases: readonly Buffer[]
  readonly snapFiles: Directory
  readonly walRecords: readonly WalRecord[]
}

type WorkloadPlan = ReturnType<typeof planWorkload>

const planWorkload = (choices: Choices) => ({
  requestsPerPhase: choices.pick([25, 60, 100, 160]),
  snapshotCount: choices.between(20, 60),
  leaseCount: choices.pick([0, 3, 3, 40, 130]),
  accountCount: choices.pick([0, 2, 2, 55]),
  isKubernetes: choices.oneIn(5),
  usesAuthentication: choices.oneIn(2),
  compacts: !choices.oneIn(4),
  isRestored: choices.oneIn(5),
  restarts: choices.oneIn(3),
  defragments: choices.oneIn(4),
})

/** etcd commits its database before it computes a hash. */
const commit: Request = { send: ({ maintenance }) => maintenance.hash() }
const defragment: Request = { send: ({ maintenance }) => maintenance.defragment() }

export async function recordWorkload(seed: number, program: string): Promise<Recording> {
  const choices = new Choices(-seed)
  const plan = planWorkload(choices)
  using tempDir = temporaryDir('salvage-workload-')
  const { dir } = tempDir
  const dataDir = path.join(dir, 'data')
  // Without periodic commits, the seed decides which requests the database contains.
  const flags = ['--backend-batch-interval=1h', `--snapshot-count=${plan.snapshotCount}`]
  await using member = new ObservedMember({ program, dataDir, flags })
  await runWorkload(member, plan, choices)
  const { steps } = member
  const earlierDatabases = member.copies.sample()
  const database = earlierDatabases.pop()
  const walRecords = [...readDirectory(dataDir, /\.wal$/).values()].flatMap(readWalRecords)
  assert(database !== undefined)
  assert(entryIndexes(walRecords).includes(steps.at(-1)?.index ?? 0), 'etcd lost a request')
  const snapFiles = readDirectory(dataDir, /\.snap$/)
  return { plan, steps, database, earlierDatabases, snapFiles, walRecords }
}

async function runWorkload(member: ObservedMember, plan: WorkloadPlan, choices: Choices) {
  const auth = new AuthRequests()
  const sendRequests = async (count: number): Promise<void> => {
    for (let i = 0; i < count; i++) {
      const generate = choices.weighted<typeof randomWrite>([
        [160, plan.isKubernetes ? kubernetesWrite : randomWrite],
        [8, grantLease],
        [5, revokeLease],
        [plan.compacts ? 3 : 0, compact],
        [plan.isKubernetes ? 0 : 12, () => auth.random(choices, member.state)],
        [plan.usesAuthentication ? 1 : 0, () => toggleAuthentication(member.state)],
        [10, () => commit],
      ])
      await member.execute(generate(choices, member.state))
    }
  }

  for (const request of auth.setup(plan.accountCount)) await member.execute(request)
  for (let i = 0; i < plan.leaseCount; i++) await member.execute(grantLease(choices))
  if (plan.usesAuthentication) await member.execute(toggleAuthentication(member.state))
  await sendRequests(plan.requestsPerPhase)
  if (plan.isRestored) await member.restoreFromSnapshot(choices.pick([0, 1_000_000]))
  await sendRequests(plan.requestsPerPhase)
  if (plan.restarts) {
    // A committed write leaves nothing to replay, so the model does not depend on etcd's replay.
    await member.execute({ send: ({ kv }) => kv.put({ key: Buffer.from('/restart') }) })
    await member.execute(commit)
    await member.kill()
  }
  await sendRequests(plan.requestsPerPhase)
  if (plan.defragments) await member.execute(defragment)
  do {
    await sendRequests(choices.between(10, plan.requestsPerPhase))
    if (choices.oneIn(4)) await member.execute(commit)
    while (!member.copies.hasPreviousCommit) await sendRequests(1)
    await member.kill()
    member.copies.update()
  } while (!member.copies.hasPreviousCommit)
}
