// This module lists deliberate bugs in Raft and storage, each violating one rule of the design.
// They are injected from outside, by wrapping a member's recovered state or by patching a method
// during a simulation. A simulation that misses one would also miss the same bug in the real code.
import {
  type Entry,
  EntryType,
  type HardState,
  MessageType,
} from '../../src/protocol/etcd/gen/raft.js'
import { Applier } from '../../src/server/apply.js'
import { Node } from '../../src/server/node.js'
import { Proposer } from '../../src/server/proposer.js'
import { Log } from '../../src/server/raft/log.js'
import { RawNode } from '../../src/server/raft/raw-node.js'
import { ProgressTracker } from '../../src/server/raft/tracker.js'
import type { RecoveredMember } from '../../src/server/recovery/recover.js'
import type { Wal } from '../../src/storage/wal/open.js'
import { FakeFiles } from '../support/disks/fake-files.js'
import { eraseRecord } from './damage.js'
import type { Mutation } from './mutation.js'
import { SimulatedNetwork } from './network.js'
import { patchMethod, withOverrides } from './replace.js'
import { lateAcknowledgements, lateVotes, lostDisk, oldEntry } from './scenarios.js'
import { serviceMutations } from './service-mutations.js'
import { SimulatedMember } from './simulated-member.js'

export const mutations: readonly Mutation[] = [
  {
    name: 'the log is never synced',
    bend: (recovered) =>
      wrapWalSave(recovered, (wal) => (hardState, entries) => wal.save(hardState, entries, false)),
  },
  {
    name: 'a save is reported as complete too early',
    isRare: true,
    bend: (recovered) =>
      wrapWalSave(recovered, (wal) => async (hardState, entries, sync) => {
        wal.save(hardState, entries, sync).catch(() => {})
      }),
  },
  {
    name: 'the vote is not saved',
    isRare: true,
    bend: (recovered) =>
      wrapWalSave(recovered, (wal) => (hardState, entries, sync) => {
        return wal.save(withoutVote(hardState), entries, sync)
      }),
  },
  {
    name: 'renames and new files are never synced',
    install: () => patchMethod(FakeFiles.prototype, 'syncDir', () => async () => {}),
  },
  {
    name: 'a restart forgets what the database contains',
    isRare: true,
    bend: (recovered) => {
      recovered.consistent = { index: 0, term: 0 }
    },
  },
  { name: 'a vote counts twice', install: countVotesTwice },
  {
    name: 'the first candidate gets the vote, regardless of its log',
    isRare: true,
    install: () => patchMethod(Log.prototype, 'isUpToDate', () => () => true),
  },
  {
    name: 'a leader does not notice that there is a newer term',
    isRare: true,
    install: () =>
      patchMethod(RawNode.prototype, 'step', (original) => {
        return function (this: RawNode, message) {
          const isNewer = this.status().role === 'leader' && message.term > this.term
          return original.call(this, isNewer ? { ...message, term: this.term } : message)
        }
      }),
  },
  {
    name: 'a forwarded proposal is accepted in a later term',
    isRare: true,
    install: () =>
      patchMethod(RawNode.prototype, 'step', (original) => {
        return function (this: RawNode, message) {
          const isProposal = message.type === MessageType.MsgProp
          return original.call(this, isProposal ? { ...message, term: 0 } : message)
        }
      }),
  },
  {
    name: 'a proposal is repeated although a snapshot contains it',
    isRare: true,
    install: () => patchMethod(Proposer.prototype, 'onSnapshotInstalled', () => () => {}),
  },
  {
    name: 'an entry is committed when one member has it',
    install: () =>
      patchMethod(ProgressTracker.prototype, 'quorumIndex', () => {
        return function (this: ProgressTracker) {
          return Math.max(...this.voters.map((id) => this.progress.get(id)?.match ?? 0))
        }
      }),
  },
  {
    name: 'an entry of an older term is committed by counting',
    plot: oldEntry,
    install: () =>
      patchMethod(Log.prototype, 'maybeCommit', (original) => {
        return function (this: Log, index) {
          return original.call(this, index, this.term(index) ?? 0)
        }
      }),
  },
  {
    name: 'votes of an older term are counted',
    plot: lateVotes,
    install: () => countStaleResponses(MessageType.MsgVoteResp),
  },
  {
    name: 'acknowledgements of an older term are counted',
    plot: lateAcknowledgements,
    install: () => countStaleResponses(MessageType.MsgAppResp),
  },
  {
    name: 'a follower applies what is not committed yet',
    isRare: true,
    install: () =>
      patchMethod(Log.prototype, 'appendAfter', (original) => {
        return function (this: Log, previous, entries) {
          return original.call(this, previous, entries, previous.index + entries.length)
        }
      }),
  },
  {
    name: 'an append is accepted without checking the previous entry',
    isRare: true,
    install: appendBlindly,
  },
  {
    name: 'a leader serves reads without confirming its leadership',
    isRare: true,
    install: () =>
      patchMethod(Node.prototype, 'linearizable', (original) => {
        return function (this: Node) {
          return this.isLeader ? Promise.resolve() : original.call(this)
        }
      }),
  },
  {
    name: 'a member serves linearizable reads from its local state',
    install: () => patchMethod(Node.prototype, 'linearizable', () => () => Promise.resolve()),
  },
  { name: 'an entry is occasionally not applied', install: skipEntries },
  {
    name: 'the name of a new segment is not synced',
    isRare: true,
    install: () =>
      patchMethod(FakeFiles.prototype, 'syncDir', (original) => {
        return async function (this: FakeFiles, dir) {
          if (!dir.endsWith('/wal')) await original.call(this, dir)
        }
      }),
  },
  {
    name: 'a write that failed on a full disk counts as saved',
    isRare: true,
    bend: (recovered) =>
      wrapWalSave(recovered, (wal) => (hardState, entries, sync) => {
        return wal.save(hardState, entries, sync).catch(ignoreFullDisk)
      }),
  },
  {
    name: 'a damaged record at the end of a log is treated as never written',
    isRare: true,
    install: () =>
      patchMethod(SimulatedMember.prototype, 'spoil', () => {
        return async function (this: SimulatedMember, location) {
          this.isDamaged = false
          await eraseRecord(this.files, location)
        }
      }),
  },
  {
    name: 'peers forget that a member which lost its disk had started',
    plot: lostDisk,
    install: () =>
      patchMethod(SimulatedNetwork.prototype, 'askMembers', (original) => {
        return async function (this: SimulatedNetwork, recovered, to) {
          const members = await original.call(this, recovered, to)
          return members.map((member) => ({ ...member, clientUrls: [] }))
        }
      }),
  },
  ...serviceMutations,
]

function wrapWalSave(recovered: RecoveredMember, save: (wal: Wal) => Wal['save']): void {
  const { wal } = recovered
  recovered.wal = withOverrides(wal, { save: save(wal) })
}

function ignoreFullDisk(error: NodeJS.ErrnoException): void {
  if (error.code !== 'ENOSPC') throw error
}

function withoutVote(hardState: HardState | undefined): HardState | undefined {
  return hardState && { ...hardState, vote: 0n }
}

/** Treats a positive response from an older term as one from the current term. */
function countStaleResponses(type: MessageType): () => void {
  return patchMethod(RawNode.prototype, 'step', (original) => {
    return function (this: RawNode, message) {
      const isOld = message.type === type && !message.reject && message.term < this.term
      return original.call(this, isOld ? { ...message, term: this.term } : message)
    }
  })
}

function countVotesTwice(): () => void {
  return patchMethod(ProgressTracker.prototype, 'recordVote', (original) => {
    return function (this: ProgressTracker, id, granted) {
      const other = this.voters.find((each) => each !== id)
      if (granted && other !== undefined) original.call(this, other, true)
      return original.call(this, id, granted)
    }
  })
}

function appendBlindly(): () => void {
  return patchMethod(Log.prototype, 'appendAfter', (original) => {
    return function (this: Log, previous, entries, commit) {
      const localTerm = this.term(previous.index)
      const before = localTerm === undefined ? previous : { index: previous.index, term: localTerm }
      return original.call(this, before, entries, commit)
    }
  })
}

/** Skips different entries on each member, because identical omissions would be undetectable. */
function skipEntries(): () => void {
  let count = 0
  return patchMethod(Applier.prototype, 'apply', (original) => {
    return function (this: Applier, entries) {
      const isSkipped = ++count % 100 === 0
      const empty = (entry: Entry): Entry =>
        entry.Type === EntryType.EntryNormal ? { ...entry, Data: undefined } : entry
      original.call(this, isSkipped ? entries.map(empty) : entries)
    }
  })
}
