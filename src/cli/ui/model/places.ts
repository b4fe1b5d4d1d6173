// places.ts: the source that a screen is about, at any moment. Sources stay open while they are
// looked at: a file is opened once for each revision, and the newest state is read anew when
// somebody has written.
import path from 'node:path'
import type { Source } from '../../../data/keyspace/source.js'
import type { SourceWord } from '../../../data/keyspace/source-word.js'
import { isTimeWord } from '../../../data/keyspace/time-word.js'
import { bytes } from '../../framework/argument.js'
import type { CommandContext } from '../../framework/context.js'
import { openedSource } from '../../framework/sources.js'
import type { Live } from './live.js'
import { withLocalReads } from './local-reads.js'
import type { Moment } from './protocol.js'
import { ScreenError } from './screen-error.js'

/** Looked at in turn: now, then, and the two ends of a comparison. */
const openMax = 4

interface PlacesParts {
  readonly ctx: CommandContext
  /** Without a moment. Undefined: the cluster of `ctx`. */
  readonly word: SourceWord | undefined
  readonly live: Pick<Live, 'revision' | 'isListening'>
  /** A key or a prefix that this user may read; they may have no right to others. */
  readonly path: string
  /** The cluster has no majority. */
  isUndecided(): boolean
}

export class Places {
  readonly #parts: PlacesParts
  /** The one looked at last stands last. */
  readonly #sources = new Map<Moment, Promise<Source>>()
  #isUndecided = false
  /** Of a backup: its first and its last file. */
  #extent: string | undefined

  constructor(parts: PlacesParts) {
    this.#parts = parts
  }

  /** Now is at least as new as what the screen has heard of. */
  async at(moment: Moment): Promise<Source> {
    const { word, live, isUndecided } = this.#parts
    if (isUndecided() !== this.#isUndecided) {
      this.#isUndecided = isUndecided()
      await this.renew()
    }
    const source = await this.#opened(moment)
    if (moment !== undefined || word !== undefined) return source
    const isNewest = live.isListening && (await source.revision()) >= live.revision
    return isNewest ? source : this.newest()
  }

  /** Read anew, whatever is known. */
  async newest(): Promise<Source> {
    await this.#forget([undefined])
    return this.#opened(undefined)
  }

  /** A backup goes on while it is looked at. What a snapshot file has stays. */
  async follow(): Promise<void> {
    const { word, ctx } = this.#parts
    if (word?.kind !== 'path') return
    const names = await ctx.files.list(word.path).catch(() => [])
    const last = await ctx.files.stat(path.join(word.path, names.at(-1) ?? ''))
    const extent = `${names[0]} ${names.at(-1)} ${last?.size}`
    if (this.#extent !== undefined && this.#extent !== extent) await this.renew()
    this.#extent = extent
  }

  /** The cluster has compacted an old revision, and its backup may have it. */
  async renew(): Promise<void> {
    await this.#forget([...this.#sources.keys()])
  }

  close(): Promise<void> {
    return this.renew()
  }

  #opened(moment: Moment): Promise<Source> {
    const ctx = this.#isUndecided ? withLocalReads(this.#parts.ctx) : this.#parts.ctx
    const source = this.#sources.get(moment) ?? this.#open(ctx, moment)
    this.#sources.delete(moment)
    this.#sources.set(moment, source)
    source.catch(() => this.#sources.delete(moment))
    for (const oldest of this.#sources.keys()) {
      if (this.#sources.size <= openMax) break
      // Somebody may be reading it still: what they get is an error, and they ask again.
      this.#forget([oldest]).catch(() => undefined)
    }
    return source
  }

  async #open(ctx: CommandContext, moment: Moment): Promise<Source> {
    const { word, path: own } = this.#parts
    const source = await openedSource(ctx, wordAt(word, moment))
    // The first answer of a cluster tells the revision; without one it is asked for a key that not
    // everybody may read.
    if (word === undefined && own !== '') await source.get([bytes(own)])
    return source
  }

  async #forget(moments: readonly Moment[]): Promise<void> {
    const sources = moments.map((moment) => this.#sources.get(moment))
    for (const moment of moments) this.#sources.delete(moment)
    for (const source of sources) await (await source?.catch(() => undefined))?.close()
  }
}

function wordAt(word: SourceWord | undefined, at: Moment): SourceWord | undefined {
  if (at === undefined) return word
  const place = word ?? { kind: 'cluster' }
  if (/^\d{1,15}$/.test(at)) return { ...place, revision: Number(at) }
  if (isTimeWord(at)) return { ...place, time: at }
  throw new ScreenError(`${at} is neither a revision nor a time`)
}
