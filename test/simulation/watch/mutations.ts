// This module lists the bugs that `npm run sim -- watch --mutations` injects, one at a time. The
// first five are those of earlier releases.
import type { SourceMutation } from '../source-mutation.js'

const watch = '../connection/watch'
const command = '../cli/commands/watch'

const mutations: readonly SourceMutation[] = [
  {
    name: '--initial follows its listing without a baseline',
    file: `${watch}/live/follow-range.ts`,
    original: 'extraEvents: 0, baseline }',
    replacement: 'extraEvents: 0, ...(params.request.progress_notify !== false && { baseline }) }',
  },
  {
    name: 'wait follows its read without a baseline',
    file: `${watch}/live/follow-range.ts`,
    original: 'extraEvents: 0, baseline }',
    replacement: 'extraEvents: 0, ...((params.decodesLate || !params.onResume) && { baseline }) }',
  },
  {
    name: 'a transaction with a put and a deletion is not compared',
    file: `${watch}/restore/baseline.ts`,
    original: '  const newestKey = events.findLast(isLastingPut)',
    replacement: `const put = events.findLast(({ type }) => type === Event_EventType.PUT)
      if (put?.kv?.mod_revision === last.kv?.mod_revision) return emptyBaseline(revision)
      const newestKey = events.findLast(isLastingPut)`,
  },
  {
    name: 'a compaction at the last event of a state file hides that it is missing',
    file: `${watch}/restore/restore-check.ts`,
    original: 'if (put === undefined) return false',
    replacement: `if (put === undefined) return false
      const isReadable = await read(check, { key: put.key }, revisionOfKey(put) - 1n)
      if (put.matchesValue && revision === revisionOfKey(put) && !isReadable) return false`,
  },
  {
    name: 'a put that its own transaction has undone is taken for a restore',
    file: `${watch}/restore/baseline.ts`,
    original: 'if (later.key.equals(put.key)) return false',
    replacement: '',
  },
  {
    name: 'the deletion of a key that its own transaction has created is taken for a restore',
    file: `${watch}/restore/restore-check.ts`,
    original: '({ isDeletion }) => isDeletion)',
    replacement: '() => false)',
  },
  {
    name: 'nothing is saved before the first batch of a listing',
    file: `${command}/resumable.ts`,
    original: 'if (listingStart) await state?.save(listingStart, watch.keyCount)',
    replacement: '',
  },
  {
    name: 'a stopped listing is renewed without the deletions of its keys',
    file: `${command}/stopped-listing.ts`,
    original: 'deletedKeys.length === 0 || !needsDeletions',
    replacement: 'true',
  },
  {
    name: 'a compaction hides a deletion',
    file: `${command}/resumable.ts`,
    original: 'knownCount !== known.count',
    replacement: 'false',
  },
  {
    name: 'a restore between the listing and the watch is not checked',
    file: `${watch}/live/follow-range.ts`,
    original: '...checked,',
    replacement: '',
  },
  {
    name: 'a restore between two pages is not checked',
    file: `${watch}/live/follow-range.ts`,
    original: 'checked.disconnectCount !== connection.disconnectCount',
    replacement: 'false',
  },
  {
    name: 'the keys are not counted',
    file: `${watch}/restore/restore-check.ts`,
    original: 'if (Number(count) !== Number(expected)) return true',
    replacement: '',
  },
  {
    name: 'newer keys are not searched',
    file: `${watch}/restore/restore-check.ts`,
    original: 'return revisionOfKey(found) > lastPutAt',
    replacement: 'return false',
  },
  {
    name: 'the feed has no sample of the revision that the UI shows',
    file: '../cli/ui/model/session/readable-watch.ts',
    original: 'samplesStart: true',
    replacement: 'samplesStart: false',
  },
  {
    name: 'the header of a lagging member is taken for a restore',
    file: `${watch}/restore/watch-history.ts`,
    original: 'this.contradicts(current?.header)',
    replacement: 'this.contradicts(created)',
  },
  {
    name: 'an old server hides the deletions of the compaction revision',
    file: `${watch}/live/watch-attempt.ts`,
    original: 'bugs?.hidesCompaction === true',
    replacement: 'false',
  },
  {
    name: 'a baseline is taken to be complete after --only delete',
    file: `${watch}/restore/restore-check.ts`,
    original: 'filters.length > 0 ||',
    replacement: '',
  },
  {
    name: 'the handled events of a transaction are repeated',
    file: `${command}/selection.ts`,
    original: 'let skipCount = extraEvents',
    replacement: 'let skipCount = 0',
  },
  {
    name: 'the rest of a transaction is skipped after --count',
    file: `${command}/selection.ts`,
    original: 'revisionOf(all[end]) === revision',
    replacement: 'false',
  },
]

export const watchSimulation = {
  entryPoint: 'test/simulation/watch/simulation.ts',
  exportName: 'simulateWatches',
  mutations,
  models: { 'grpc/client/channel.js': 'test/simulation/watch/model-channel.ts' },
}
