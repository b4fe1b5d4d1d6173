// These mutations put bugs, most of them from earlier releases, into the source, to show that the
// simulation detects them. `npm run sim -- backup --mutations` builds and runs each.

import type { SourceMutation } from '../source-mutation.js'

const changeStream = '../connection/watch/change-stream.ts'

export const backupMutations: readonly SourceMutation[] = [
  {
    name: 'damage in the newest segment counts as an interrupted write',
    file: 'backup/format/frames.ts',
    original: '!isComplete && findLaterChunks(rest).next().done === true',
    replacement: 'true',
  },
  {
    name: 'a snapshot is used without the changes that were made while it was taken',
    file: 'backup/chain/ranges.ts',
    original: 'after <= revision && revision <= lastRevision',
    replacement: 'revision <= lastRevision',
  },
  {
    name: 'a folder ignores the parts that were copied from a bucket',
    file: 'backup/store/store.ts',
    original: 'if (stat?.isFile)',
    replacement: 'if (stat?.isFile && !/\\d{12}$/.test(name))',
  },
  {
    name: 'a time after a jump of the clock gives the state before the jump',
    file: 'backup/read/timeline.ts',
    original: 'time - sample.time > maxSampleAgeMs || isSuperseded) continue',
    replacement: `isSuperseded) continue
      if (next?.revision === sample.revision) return { kind: 'found', ...sample }
      if (time - sample.time > maxSampleAgeMs) continue`,
  },
  {
    name: 'the values of a snapshot are read without its digest',
    file: 'backup/read/moment.ts',
    original: 'isVerified ? Promise.resolve() : undefined',
    replacement: 'Promise.resolve()',
  },
  {
    name: 'follow removes every snapshot that no header names',
    file: 'backup/agent/journal.ts',
    original: ' || hasDigest(size)) continue',
    replacement: ') continue; await store.remove(name)',
  },
  {
    name: 'prune relies on a snapshot without verifying it',
    file: 'backup/maintenance/prune.ts',
    original: 'files?.length ? [file] : []',
    replacement: '[]',
  },
  {
    name: 'prune trusts the time of each snapshot',
    file: 'backup/maintenance/retention.ts',
    original: 'if (hasRecentTime || (ages[index] ?? 0) < keepForMs) break',
    replacement: 'if (time > now - keepForMs) continue',
  },
  {
    name: 'a history continues without evidence about the whole state',
    file: 'backup/agent/history-verifier.ts',
    original: 'if (hash === expected.hash) return',
    replacement: 'return',
  },
  {
    name: 'each member resolves a relative time anew',
    file: 'keyspace/backups/member-moment.ts',
    original: '!isRelativeTime(spec.time)',
    replacement: 'true',
  },
  {
    name: 'a fallback to an older snapshot restores older users without asking',
    file: 'keyspace/backups/restore-checks.ts',
    original: 'if (fallback === undefined) return',
    replacement: 'return',
  },
  {
    name: 'a lost header hides a snapshot with other users',
    file: 'keyspace/backups/restore-checks.ts',
    original: 'await findUnknownUsers(selection)',
    replacement: 'undefined',
  },
  {
    name: 'an equal auth revision stands for equal users',
    file: 'backup/agent/auth-changes.ts',
    original: ' && digestOfAccess(access) === digest',
    replacement: '',
  },
  {
    name: 'a lease ID that is granted again keeps its TTL',
    file: 'backup/format/lease-tracker.ts',
    original: 'previous !== undefined && previous !== lease',
    replacement: 'false',
  },
  {
    name: 'a restarted agent forgets to fetch TTLs',
    file: 'backup/agent/lease-recorder.ts',
    original: 'await this.#addUnrecorded(store, moment)',
    replacement: '',
  },
  {
    name: 'any error of a TTL request counts as an expired lease',
    file: 'backup/cluster/cluster-queries.ts',
    original: "isEtcdError(error, 'leaseNotFound')",
    replacement: 'true',
  },
  {
    name: 'a rejected token ends the agent',
    file: 'backup/agent/agent-errors.ts',
    original: 'if (isFatalStoreError(error) ||',
    replacement: 'if (mayBeFatal(error) ||',
  },
  {
    name: 'the files of two backups are read as one',
    file: 'keyspace/backups/backup-identity.ts',
    original: 'if (mixture === undefined) return {',
    replacement: 'return { chain, warnings: [] }; return {',
  },
  {
    name: 'the change stream drops an event',
    file: changeStream,
    original: 'yield response',
    replacement: 'if (response.changes.length > 2) response.changes.splice(1, 1); yield response',
  },
  {
    name: 'the change stream repeats an event',
    file: changeStream,
    original: 'yield response',
    replacement: 'yield response; yield { ...response, changes: response.changes.slice(-1) }',
  },
  {
    name: 'the change stream splits a revision, and reports each part as complete',
    file: changeStream,
    original: 'yield response',
    replacement: 'response.rest.fragment = false; yield response',
  },
  {
    name: 'the change stream ignores a compaction',
    file: changeStream,
    original: "compact_revision !== '0'",
    replacement: 'false',
  },
]

export const relativeTimeMutations: readonly SourceMutation[] = [
  {
    name: 'a jump is recorded only while the cluster is reachable',
    file: 'backup/agent/backup-agent.ts',
    original: 'await journal.recordClockJump()',
    replacement: '',
  },
  {
    name: 'a jump is not recorded at exit',
    file: 'backup/agent/backup-agent.ts',
    original: 'journal.recordClockJump({ isFinal: true })',
    replacement: 'Promise.resolve()',
  },
  {
    name: 'a jump back shortens the lag',
    file: 'backup/maintenance/status.ts',
    original: 'shiftMs += Math.min(0, header.clockJumpMs ?? 0)',
    replacement: '',
  },
  {
    name: 'a recorded jump counts as elapsed time',
    file: 'backup/chain/elapsed-time.ts',
    original: 'const lengthMs = shownMs - jumpMs',
    replacement: 'const lengthMs = shownMs',
  },
  {
    name: 'a jump back never corrects a restart',
    file: 'backup/chain/elapsed-time.ts',
    original: 'setBackMs += Math.max(0, -jumpMs)',
    replacement: '',
  },
  {
    name: 'a suspension counts as a step of the clock',
    file: 'backup/chain/elapsed-time.ts',
    original: 'maxMs: Math.max(lengthMs, shownMs)',
    replacement: 'maxMs: lengthMs',
  },
  {
    name: 'no time passes while the times go backward',
    file: 'backup/chain/elapsed-time.ts',
    original: 'maxMs: Number.POSITIVE_INFINITY',
    replacement: 'maxMs: 0',
  },
  {
    name: 'the reader does not wait for the agent',
    file: 'backup/chain/activity.ts',
    original: '(await store.hasLockFile?.()) === false',
    replacement: 'true',
  },
  {
    name: 'a step before the requested time causes a refusal',
    file: 'backup/read/relative-time.ts',
    original: 'if (inexact === undefined) return earliest',
    replacement:
      "if (pauses.some(({ minMs, maxMs }) => minMs !== maxMs)) return { cause: 'futureEnd' }\n  if (inexact === undefined) return earliest",
  },
  {
    name: 'retention counts a jump forward',
    file: 'backup/chain/elapsed-time.ts',
    original: 'const { segment, minMs } of',
    replacement: 'const { segment, shownMs: minMs } of',
  },
]
