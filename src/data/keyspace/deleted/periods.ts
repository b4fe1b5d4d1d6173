// A `Period` is a part of the past that is searched for deletions: a span of recorded changes, or a
// gap between two known states. The search first lets every period add its deletions to a window,
// oldest first. Each period then supplies the last states of the keys that are still deleted.
import type { ChangeFilter } from '../../snapshot/keys/record.js'
import { mergeByKey } from '../plans/compare.js'
import { lookUpKeys } from '../sources/key-lookup.js'
import type { ChangeSpan, PastState, RecordedSpan } from '../sources/source.js'
import type { Deletion, DeletionWindow } from './deletion-window.js'

export interface Period {
  /** Adds the keys that the period deleted, and removes those that it created again. */
  addDeletions(window: DeletionWindow): Promise<void>
  /** Stores the last states of the window's keys that this period deleted. */
  addLastStates(window: DeletionWindow): Promise<void>
}

/** With fewer keys for each deletion, their last states are taken from the changes. */
const largeDeletionKeysMin = 1000

/** Returns the period for the changes of `span`, which must not be empty. */
export function recordedPeriod(span: RecordedSpan): Period {
  return {
    async addDeletions(window) {
      const { filter } = window
      // The filter sees a whole batch before the window does, so it must learn of deletions itself.
      const mayMatter: ChangeFilter = (bytes, { start, end }, isDeletion) => {
        if (isDeletion) filter.add(bytes, start, end)
        return isDeletion || filter.mayHave(bytes, start, end)
      }
      for await (const changes of span.changes(window.range, span, mayMatter)) {
        for (const { revision, isDeletion, pair, time } of changes) {
          if (isDeletion) window.addDeletion(pair, { revision, revisionBefore: revision - 1, time })
          else window.remove(pair)
        }
      }
    },
    async addLastStates(window) {
      const { count, lastRevisionBefore, revisionsBefore } = window.findMissingStates(span)
      if (revisionsBefore !== undefined && count >= largeDeletionKeysMin * revisionsBefore.length) {
        for (const after of revisionsBefore)
          await addStatesFrom(() => span.openState(after), window, { after, to: after + 1 })
        return
      }
      const part = { after: span.after, to: lastRevisionBefore }
      const mayMatter: ChangeFilter = (bytes, { start, end }, isDeletion) =>
        !isDeletion && window.filter.mayHave(bytes, start, end)
      if (part.after < part.to) {
        for await (const changes of span.changes(window.range, part, mayMatter)) {
          for (const { isDeletion, pair } of changes) {
            if (!isDeletion) window.setLastState(pair, span)
          }
        }
      }
      await addStatesFrom(() => span.openState(span.after), window, span)
    },
  }
}

/** Returns the period between the end of `before` and the state that `openAfter` opens. */
export function gapPeriod(
  before: Pick<RecordedSpan, 'to' | 'openState'>,
  openAfter: () => Promise<PastState>,
): Period {
  const deletion: Deletion = { revision: undefined, revisionBefore: before.to, time: undefined }
  const openBefore = (): Promise<PastState> => before.openState(before.to)
  return {
    addDeletions: (window) =>
      withState(openBefore, (older) =>
        withState(openAfter, async (newer) => {
          const { range } = window
          for await (const entries of mergeByKey(older.keyValues(range), newer.keyValues(range))) {
            for (const { before: oldKv, after: newKv } of entries) {
              if (newKv !== undefined) window.remove(newKv)
              else if (oldKv !== undefined) window.addDeletion(oldKv, deletion)
            }
          }
        }),
      ),
    addLastStates: (window) =>
      addStatesFrom(openBefore, window, { after: before.to, to: before.to + 1 }),
  }
}

/** With more keys than this, one scan of a file is faster than a lookup of each key. */
const lookupKeysMax = 100

/** Reads the last states that are still missing from the state at the start of a period. */
async function addStatesFrom(
  open: () => Promise<PastState>,
  window: DeletionWindow,
  span: ChangeSpan,
): Promise<void> {
  let missingCount = window.findMissingStates(span).count
  if (missingCount === 0) return
  await withState(open, async (state) => {
    const isScanned = state.liveCluster === undefined && missingCount > lookupKeysMax
    for await (const kvs of (isScanned ? scanStates : lookUpStates)(state, window, span)) {
      for (const kv of kvs) {
        if (kv === undefined) continue
        if (!window.covers(kv)) return
        if (!window.lacksState(kv, span)) continue
        window.setLastState(kv, span)
        if (--missingCount === 0) return
      }
    }
  })
}

function scanStates(state: PastState, window: DeletionWindow, span: ChangeSpan) {
  const [[key = window.range.key] = []] = window.keysWithoutState(span)
  return state.keyValues(
    { ...window.range, key },
    {
      detail: window.withValues ? 'values' : 'sizes',
      isWanted: (kv) => window.filter.mayHave(kv.bytes, kv.keyFrom, kv.keyTo),
    },
  )
}

async function* lookUpStates(state: PastState, window: DeletionWindow, span: ChangeSpan) {
  for (const keys of window.keysWithoutState(span)) yield* lookUpKeys(state, keys)
}

async function withState(
  open: () => Promise<PastState>,
  read: (state: PastState) => Promise<void>,
): Promise<void> {
  const state = await open()
  try {
    await read(state)
  } finally {
    await state.close()
  }
}
