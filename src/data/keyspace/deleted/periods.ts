// A `Period` is a part of the past that is searched for deletions: a span of recorded changes, or a
// gap between two known states. The search first lets every period add its deletions to a window,
// oldest first. Each period then supplies the last states of the keys that are still deleted.
import type { KeyRange } from '../../../connection/key-range.js'
import type { KeyValueView } from '../../../protocol/etcd/key-value-view.js'
import { mergeByKey } from '../compare.js'
import { lookUpKeys } from '../key-lookup.js'
import type { PastState, RecordedSpan } from '../source.js'
import { type Deletion, type DeletionWindow, latin1KeyOf } from './deletion-window.js'

export interface Period {
  /** Adds the keys that the period deleted, and removes those that it created again. */
  addDeletions(window: DeletionWindow): Promise<void>
  /** Stores the last states of the window's keys that this period deleted. */
  addLastStates(window: DeletionWindow): Promise<void>
}

/** Returns the period for the changes of `span`, which must not be empty. */
export function recordedPeriod(span: RecordedSpan): Period {
  const isOwn = ({ revision = 0 }: Deletion): boolean =>
    span.after < revision && revision <= span.to
  /** For each window, the part of the span in which the last values of its keys can be written. */
  const putSpans = new WeakMap<DeletionWindow, { after: number; to: number }>()
  return {
    async addDeletions(window) {
      let deletion: Deletion | undefined
      let [firstPut, lastPut] = [0, 0]
      let lastPutBeforeDeletion = 0
      for await (const changes of span.changes(window.range, span)) {
        for (const { revision, isDeletion, pair, time } of changes) {
          if (isDeletion) {
            if (deletion?.revision !== revision) {
              deletion = { revision, revisionBefore: revision - 1, time }
            }
            window.addDeletion(latin1KeyOf(pair), deletion)
            lastPutBeforeDeletion = lastPut
            continue
          }
          firstPut ||= revision
          lastPut = revision
          // Only the put that creates a key can follow its deletion.
          if (!window.isEmpty && pair.version <= 1) window.remove(latin1KeyOf(pair))
        }
      }
      if (lastPutBeforeDeletion > 0) {
        putSpans.set(window, { after: firstPut - 1, to: lastPutBeforeDeletion })
      }
    },
    async addLastStates(window) {
      const putSpan = putSpans.get(window)
      if (putSpan !== undefined && window.keysWithoutState(isOwn).length > 0) {
        for await (const changes of span.changes(window.range, putSpan)) {
          for (const { isDeletion, pair } of changes) {
            if (!isDeletion) offerState(window, pair, isOwn)
          }
        }
      }
      await addStatesFrom(() => span.openState(span.after), window, isOwn)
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
            for (const { key, after } of entries) {
              if (after === undefined) window.addDeletion(key.toString('latin1'), deletion)
              else if (!window.isEmpty) window.remove(key.toString('latin1'))
            }
          }
        }),
      ),
    addLastStates: (window) => addStatesFrom(openBefore, window, (other) => other === deletion),
  }
}

type DeletionFilter = (deletion: Deletion) => boolean

function offerState(window: DeletionWindow, kv: KeyValueView, isOwn: DeletionFilter): void {
  const key = latin1KeyOf(kv)
  const deletion = window.deletionOf(key)
  if (deletion !== undefined && isOwn(deletion)) window.setLastState(key, kv)
}

/** With more keys than this, one scan of a file is faster than a lookup of each key. */
const lookupKeysMax = 100

/** Reads the last states that are still missing from the state at the start of a period. */
async function addStatesFrom(
  open: () => Promise<PastState>,
  window: DeletionWindow,
  isOwn: DeletionFilter,
): Promise<void> {
  const keys = window.keysWithoutState(isOwn)
  const [first, last] = [keys[0], keys.at(-1)]
  if (first === undefined || last === undefined) return
  await withState(open, async (state) => {
    const isScanned = state.liveCluster === undefined && keys.length > lookupKeysMax
    const range: KeyRange = { key: toBytes(first), range_end: toBytes(`${last}\0`) }
    const detail = window.withValues ? 'values' : 'sizes'
    const batches = isScanned ? state.keyValues(range, { detail }) : lookUpInBatches(state, keys)
    let index = 0
    for await (const kvs of batches) {
      for (const kv of kvs) {
        if (kv === undefined) continue
        const key = latin1KeyOf(kv)
        while ((keys[index] ?? key) < key) index++
        if (keys[index] === key) window.setLastState(key, kv)
        if (!window.covers(key)) return
      }
    }
  })
}

/** How many keys are converted to Buffers at a time: as many as the largest lookup in a cluster. */
const lookupBatchKeys = 4096

async function* lookUpInBatches(state: PastState, keys: readonly string[]) {
  for (let at = 0; at < keys.length; at += lookupBatchKeys) {
    yield* lookUpKeys(state, keys.slice(at, at + lookupBatchKeys).map(toBytes))
  }
}

const toBytes = (key: string): Buffer => Buffer.from(key, 'latin1')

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
