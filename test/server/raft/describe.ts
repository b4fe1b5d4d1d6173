// Formats a Raft `Ready` and a leader's view of a member's progress as trace lines for tests, in
// the same notation as the trace output of the Raft core.
import type { Entry, HardState, Message, Snapshot } from '../../../src/protocol/etcd/gen/raft.js'
import {
  describeData,
  describeEntry,
  describeId,
  describeMessage,
  describeSnapshot,
} from '../../../src/server/raft/describe.js'

/** The fields of a `Ready` that `describeReady` reads. */
interface DescribedReady {
  softState?: { leader: bigint; role: string }
  hardState?: HardState
  mustSync: boolean
  entries: readonly Entry[]
  snapshot?: Snapshot
  committedEntries: readonly Entry[]
  messages: readonly Message[]
  readStates: readonly { index: number; context: Buffer }[]
}

export function describeReady(ready: DescribedReady): string[] {
  const { softState, hardState, snapshot } = ready
  const lines: string[] = []
  if (softState) {
    const { role, leader } = softState
    lines.push(`now ${role}, leader ${leader === 0n ? 'unknown' : describeId(leader)}`)
  }
  const sync = ready.mustSync ? 'sync' : 'save'
  if (hardState) lines.push(`${sync} ${describeHardState(hardState)}`)
  if (snapshot) lines.push(`${sync} ${describeSnapshot(snapshot)}`)
  for (const entry of ready.entries) lines.push(`${sync} ${describeEntry(entry)}`)
  for (const message of ready.messages) lines.push(`send ${describeMessage(message)}`)
  for (const entry of ready.committedEntries) lines.push(`apply ${describeEntry(entry)}`)
  for (const { index, context } of ready.readStates) {
    lines.push(`read ${describeData(context)} at ${index}`)
  }
  return lines
}

/**
 * The fields that `describeProgress` reads. Both `Progress` and its view in a `Status` have them.
 */
interface DescribedProgress {
  state: string
  match: number
  next: number
  isLearner: boolean
  isPaused: boolean
  recentActive: boolean
  pendingSnapshot: number
  inflightCount: number
}

export function describeProgress(progress: DescribedProgress): string {
  const parts = [`${progress.state} match=${progress.match} next=${progress.next}`]
  if (progress.isLearner) parts.push('learner')
  if (progress.isPaused) parts.push('paused')
  if (progress.pendingSnapshot > 0) parts.push(`snapshot=${progress.pendingSnapshot}`)
  if (progress.inflightCount > 0) parts.push(`inflight=${progress.inflightCount}`)
  if (!progress.recentActive) parts.push('silent')
  return parts.join(' ')
}

export const describeHardState = ({ term, vote, commit }: HardState): string =>
  `term=${term}${vote === 0n ? '' : ` vote=${describeId(vote)}`} commit=${commit}`
