// This module aligns the records of a database with the entries of a purged WAL. A record whose key
// and value only one entry has is an anchor: it shows which revision that entry wrote. The entries
// between two anchors must have written the records between them.
//
// A record from before the log can match an entry that repeated its put. Such a false anchor comes
// before all true ones, so an anchor that does not fit its predecessor discards all earlier ones.
import { KeyValueView } from '../../../protocol/etcd/key-value-view.js'
import type { KeyHistory } from '../database/fill-gaps.js'
import { type LeafStore, revisionOf } from '../database/leaf-store.js'
import type { LogSurvey } from '../log/survey.js'
import { containsRevision, overlapsRanges } from '../report.js'

/** The store had `revision` after the entry at `index`. */
export interface Anchor {
  readonly revision: number
  readonly index: number
  /** The number of earlier anchors that fit this one. */
  readonly support: number
}

/** The revisions after `start`, up to `end` or to the end of the history. */
export interface Section {
  readonly start: Anchor
  readonly end: Anchor | undefined
  /** The revisions with a put that no entry has. */
  readonly unlogged: readonly number[]
}

export interface Alignment {
  /** The sections that have a gap or an unlogged put, followed by the one without an end. */
  readonly sections: readonly Section[]
  /** The revisions before the first anchor that the log may cover. Its start is not known. */
  readonly head: Section
  /** The last anchor, even if it lies in a gap or after the consistent index. */
  readonly newest: Anchor | undefined
}

interface AlignOptions {
  readonly store: LeafStore
  readonly survey: LogSurvey
  readonly consistentIndex: number
  /** Whether the store was empty before the first entry of the log. */
  readonly startsEmpty: boolean
}

export async function alignWithLog(history: KeyHistory, options: AlignOptions): Promise<Alignment> {
  const { log, puts } = options.survey
  const aligner = new Aligner(history, options)
  // An entry writes at most one revision, which limits how far back the log reaches.
  const entryCount = Math.max(options.consistentIndex, log.lastIndex) - log.firstIndex + 1
  const oldest = (history.leaves.at(-1)?.lastMain ?? 0) - entryCount
  const leaves = log.lastIndex === 0 ? [] : history.leaves.filter((it) => it.lastMain > oldest)
  for await (const batch of options.store.scan(leaves)) {
    for (const leaf of batch) {
      for (let index = 0; index < leaf.count; index++) {
        const { main, tombstone } = revisionOf(leaf, index)
        if (tombstone || main <= oldest || leaf.valueSize(index) === 0) continue
        const view = new KeyValueView(leaf.bytes, leaf.valueStart(index), leaf.valueEnd(index))
        aligner.addPut(main, puts.find(view.key, view.value))
      }
    }
  }
  return aligner.finish()
}

/** The first anchor is usually among the first few entries of the log. */
const headRevisionsMax = 20

class Aligner {
  readonly #gaps: KeyHistory['gaps']
  readonly #consistentIndex: number
  #sections: Section[] = []
  readonly #firstIndex: number
  #head: Section | undefined
  #start: Anchor | undefined
  #newest: Anchor | undefined
  #unlogged: number[] = []
  /** The match of the current revision. It is used when all puts of the revision have been seen. */
  #pending: { revision: number; index: number } | undefined

  constructor({ gaps }: KeyHistory, { consistentIndex, startsEmpty, survey }: AlignOptions) {
    this.#gaps = gaps
    this.#firstIndex = survey.log.firstIndex
    this.#consistentIndex = consistentIndex
    if (startsEmpty) this.#addAnchor({ revision: 1, index: 0 })
  }

  addPut(revision: number, match: number | 'ambiguous' | 'absent'): void {
    if (this.#pending !== undefined && this.#pending.revision < revision) {
      this.#addAnchor(this.#pending)
      this.#pending = undefined
    }
    if (typeof match === 'number') this.#pending = { revision, index: match }
    else if (match === 'absent' && this.#unlogged.at(-1) !== revision) this.#unlogged.push(revision)
  }

  finish(): Alignment {
    if (this.#pending !== undefined) this.#addAnchor(this.#pending)
    const start = this.#start
    if (start !== undefined)
      this.#sections.push({ start, end: undefined, unlogged: this.#unlogged })
    return {
      sections: this.#sections,
      head: this.#head ?? this.#headBefore(undefined),
      newest: this.#newest,
    }
  }

  #headBefore(end: Anchor | undefined): Section {
    const index = this.#firstIndex - 1
    const revision = end === undefined ? 0 : end.revision - (end.index - index)
    const unlogged = this.#unlogged.slice(-headRevisionsMax).filter((it) => it > revision)
    return { start: { revision, index, support: 0 }, end, unlogged }
  }

  #addAnchor({ revision, index }: { revision: number; index: number }): void {
    const previous = this.#newest
    const fits = previous !== undefined && revision - previous.revision <= index - previous.index
    const end = { revision, index, support: fits ? previous.support + 1 : 0 }
    this.#newest = end
    if (!fits) {
      this.#sections = []
      this.#head = undefined
      this.#start = undefined
    }
    const isIntact = this.#unlogged.at(-1) !== revision && !containsRevision(this.#gaps, revision)
    if (!isIntact || index > this.#consistentIndex) return
    const start = this.#start
    const unlogged = this.#unlogged
    if (start !== undefined) {
      const hasGap = overlapsRanges(this.#gaps, { from: start.revision, to: revision })
      if (hasGap || unlogged.length > 0) this.#sections.push({ start, end, unlogged })
    }
    this.#head ??= this.#headBefore(end)
    this.#start = end
    this.#unlogged = []
  }
}
