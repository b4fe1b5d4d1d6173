// places.ts: the source that a screen is about, at any moment. Sources stay open while they are
// looked at: a file is opened once for each revision, and the newest state is read anew when
// somebody has written.
import path from 'node:path'
import type { Source } from '../../../data/keyspace/source.js'
import type { SourceSpec } from '../../../data/keyspace/source-spec.js'
import { isTimeSpec } from '../../../data/keyspace/time-spec.js'
import { argToBytes } from '../../framework/argument.js'
import type { CommandContext } from '../../framework/command.js'
import { openCommandSource } from '../../framework/sources.js'
import type { LiveFeed } from './live-feed.js'
import type { Moment } from './protocol.js'
import { ScreenError } from './screen-error.js'
import { withSerializableReads } from './serializable-reads.js'

/** Looked at in turn: now, then, and the two ends of a comparison. */
const maxOpenSources = 4

interface SourceCacheDeps {
  readonly ctx: CommandContext
  /** Without a moment. Undefined: the cluster of `ctx`. */
  readonly spec: SourceSpec | undefined
  readonly live: Pick<LiveFeed, 'revision' | 'isWatching'>
  /** A key or a prefix that this user may read; they may have no right to others. */
  readonly path: string
  /** The cluster has no majority. */
  hasNoQuorum(): boolean
}

export class SourceCache {
  readonly #deps: SourceCacheDeps
  /** The one looked at last stands last. */
  readonly #sources = new Map<Moment, Promise<Source>>()
  #usesSerializableReads = false
  /** Of a backup: its first and its last file. */
  #backupFingerprint: string | undefined

  constructor(deps: SourceCacheDeps) {
    this.#deps = deps
  }

  /** Now is at least as new as what the screen has heard of. */
  async at(moment: Moment): Promise<Source> {
    const { spec, live, hasNoQuorum } = this.#deps
    if (hasNoQuorum() !== this.#usesSerializableReads) {
      this.#usesSerializableReads = hasNoQuorum()
      await this.clear()
    }
    const source = await this.#getOrOpen(moment)
    if (moment !== undefined || spec !== undefined) return source
    const isCurrent = live.isWatching && (await source.revision()) >= live.revision
    return isCurrent ? source : this.reopenLatest()
  }

  /** Read anew, whatever is known. */
  async reopenLatest(): Promise<Source> {
    await this.#evict([undefined])
    return this.#getOrOpen(undefined)
  }

  /** A backup goes on while it is looked at. What a snapshot file has stays. */
  async refreshIfBackupChanged(): Promise<void> {
    const { spec, ctx } = this.#deps
    if (spec?.kind !== 'path') return
    const names = await ctx.files.list(spec.path).catch(() => [])
    const lastFileStats = await ctx.files.stat(path.join(spec.path, names.at(-1) ?? ''))
    const fingerprint = `${names[0]} ${names.at(-1)} ${lastFileStats?.size}`
    if (this.#backupFingerprint !== undefined && this.#backupFingerprint !== fingerprint)
      await this.clear()
    this.#backupFingerprint = fingerprint
  }

  /** The cluster has compacted an old revision, and its backup may have it. */
  async clear(): Promise<void> {
    await this.#evict([...this.#sources.keys()])
  }

  close(): Promise<void> {
    return this.clear()
  }

  #getOrOpen(moment: Moment): Promise<Source> {
    const ctx = this.#usesSerializableReads ? withSerializableReads(this.#deps.ctx) : this.#deps.ctx
    const source = this.#sources.get(moment) ?? this.#open(ctx, moment)
    this.#sources.delete(moment)
    this.#sources.set(moment, source)
    source.catch(() => this.#sources.delete(moment))
    for (const oldest of this.#sources.keys()) {
      if (this.#sources.size <= maxOpenSources) break
      // Somebody may be reading it still: what they get is an error, and they ask again.
      this.#evict([oldest]).catch(() => undefined)
    }
    return source
  }

  async #open(ctx: CommandContext, moment: Moment): Promise<Source> {
    const { spec, path: readablePath } = this.#deps
    const source = await openCommandSource(ctx, specAtMoment(spec, moment))
    // The first answer of a cluster tells the revision; without one it is asked for a key that not
    // everybody may read.
    if (spec === undefined && readablePath !== '') await source.get([argToBytes(readablePath)])
    return source
  }

  async #evict(moments: readonly Moment[]): Promise<void> {
    const sources = moments.map((moment) => this.#sources.get(moment))
    for (const moment of moments) this.#sources.delete(moment)
    for (const source of sources) await (await source?.catch(() => undefined))?.close()
  }
}

function specAtMoment(spec: SourceSpec | undefined, at: Moment): SourceSpec | undefined {
  if (at === undefined) return spec
  const baseSpec = spec ?? { kind: 'cluster' }
  if (/^\d{1,15}$/.test(at)) return { ...baseSpec, revision: Number(at) }
  if (isTimeSpec(at)) return { ...baseSpec, time: at }
  throw new ScreenError(`${at} is neither a revision nor a time`)
}
