// `SourceCache` opens one source (a cluster, a file or a backup) at any moment, that is, at a past
// revision or time or in its latest state. Recently used moments stay open, so a file is opened
// once for each revision. The latest state of a cluster is reopened after a write.

import type { Source } from '../../../../data/keyspace/sources/source.js'
import {
  notAMomentMessage,
  parseMoment,
  type SourceSpec,
} from '../../../../data/keyspace/sources/source-spec.js'
import type { CommandContext } from '../../../command.js'
import { argToBytes } from '../../../command-line/arguments/argument.js'
import { openCommandSource } from '../../../runtime/sources/sources.js'
import { ignoreDenial } from '../keys/locate.js'
import type { Moment } from '../protocol.js'
import { ScreenError } from '../screen-error.js'
import type { LiveFeed } from './live-feed.js'
import { connectSerializably } from './serializable-reads.js'

/**
 * The maximum number of moments at which the source stays open: the latest state, one past moment,
 * and the two sides of a comparison.
 */
const maxOpenSources = 4

interface SourceCacheDeps {
  readonly ctx: CommandContext
  /**
   * The source, without a revision or time. If it is undefined, the source is the cluster of `ctx`.
   */
  readonly spec: SourceSpec | undefined
  readonly live: Pick<LiveFeed, 'revision' | 'isWatching'>
  /** Returns a key or prefix that the user may read, who may have no permission for others. */
  readablePath(): string
  /** Returns whether the cluster has lost its quorum. */
  hasNoQuorum(): boolean
}

export class SourceCache {
  readonly #deps: SourceCacheDeps
  /** The open sources, with the most recently used one last. */
  readonly #sources = new Map<Moment, Promise<Source>>()
  #usesSerializableReads = false
  /** The state of the file or backup at the last `refreshIfChanged()`. */
  #fingerprint: Fingerprint | undefined

  constructor(deps: SourceCacheDeps) {
    this.#deps = deps
  }

  /**
   * Returns the source at `moment`. The latest state is at least as new as the last revision that
   * the live feed observed.
   */
  async at(moment: Moment): Promise<Source> {
    const { spec, live, hasNoQuorum } = this.#deps
    if (hasNoQuorum() !== this.#usesSerializableReads) {
      this.#usesSerializableReads = hasNoQuorum()
      await this.clear()
    }
    await this.#rejectReplacedFile()
    const source = await this.#getOrOpen(moment)
    if (moment !== undefined || spec !== undefined) return source
    const isCurrent = live.isWatching && (await source.revision()) >= live.revision
    return isCurrent ? source : this.reopenLatest()
  }

  /**
   * Calls `read` with the latest state. A cluster is opened for this call alone, because the next
   * write closes the cached one, and a slow read would then fail.
   */
  async withLatest<T>(read: (source: Source) => Promise<T>): Promise<T> {
    if (this.#deps.spec !== undefined) return read(await this.at(undefined))
    const source = await this.#open(undefined)
    try {
      return await read(source)
    } finally {
      await source.close()
    }
  }

  /** Returns the revision of `moment` as of now, because a time such as `20m` moves on. */
  async resolve(moment: Moment): Promise<number> {
    if (moment !== undefined && !/^\d+$/.test(moment)) await this.#evict([moment])
    return (await this.at(moment)).revision()
  }

  /** Reopens the latest state, even if the cached one seems current. */
  async reopenLatest(): Promise<Source> {
    await this.#evict([undefined])
    return this.#getOrOpen(undefined)
  }

  /** Clears the cache if the backup has grown or the file was replaced. */
  async refreshIfChanged(): Promise<void> {
    const { spec, ctx } = this.#deps
    if (spec?.kind !== 'path') return
    const fingerprint = await readFingerprint(spec.path, ctx)
    const isChanged = this.#fingerprint && this.#fingerprint.text !== fingerprint.text
    this.#fingerprint = fingerprint
    if (isChanged) await this.clear()
  }

  /** The revisions of a backup stay the same as it grows, but another file has other revisions. */
  async #rejectReplacedFile(): Promise<void> {
    const { spec, ctx } = this.#deps
    if (spec?.kind !== 'path' || this.#fingerprint?.isBackup !== false) return
    const current = await describeFile(spec.path, ctx)
    // A deleted file stays readable while it is open.
    if (current === '' || current === this.#fingerprint.text) return
    const advice = 'reload the page, or in `browse` press c and open it again'
    throw new ScreenError(`${spec.path} has changed since it was opened; ${advice}`)
  }

  /**
   * Closes all sources so that they are reopened on demand. A revision that the cluster has
   * compacted may then be found in its backup.
   */
  async clear(): Promise<void> {
    await this.#evict([...this.#sources.keys()])
  }

  #getOrOpen(moment: Moment): Promise<Source> {
    const source = this.#sources.get(moment) ?? this.#open(moment)
    this.#sources.delete(moment)
    this.#sources.set(moment, source)
    source.catch(() => this.#sources.delete(moment))
    for (const oldest of this.#sources.keys()) {
      if (this.#sources.size <= maxOpenSources) break
      // A request may still be reading the evicted source. That request then fails, and the UI
      // retries it.
      this.#evict([oldest]).catch(() => undefined)
    }
    return source
  }

  async #open(moment: Moment): Promise<Source> {
    const { ctx, spec } = this.#deps
    const connect = this.#usesSerializableReads ? connectSerializably : undefined
    const readablePath = spec === undefined ? this.#deps.readablePath() : ''
    const source = await openCommandSource(ctx, specAtMoment(spec, moment), connect)
    // A cluster source takes its revision from the first response that it receives. Left to itself,
    // it would request a key that the user may not be allowed to read, so a permitted key is read
    // first.
    if (readablePath !== '') await source.get([argToBytes(readablePath)]).catch(ignoreDenial)
    return source
  }

  async #evict(moments: readonly Moment[]): Promise<void> {
    const sources = moments.map((moment) => this.#sources.get(moment))
    for (const moment of moments) this.#sources.delete(moment)
    for (const source of sources) await (await source?.catch(() => undefined))?.close()
  }
}

interface Fingerprint {
  readonly isBackup: boolean
  readonly text: string
}

async function readFingerprint(path: string, ctx: CommandContext): Promise<Fingerprint> {
  const { isBackup } = await import('../../../../data/keyspace/backups/backup-source.js')
  if (!(await isBackup(path, ctx.files)))
    return { isBackup: false, text: await describeFile(path, ctx) }
  const { openStore } = await import('../../../../data/backup/store/open-store.js')
  const files = await (await openStore(path, ctx)).list()
  return { isBackup: true, text: files.map(({ name, size }) => `${name} ${size}`).join() }
}

/** Returns a text that changes when a file, or the database of a data directory, is written. */
async function describeFile(path: string, { files }: CommandContext): Promise<string> {
  const own = await files.stat(path)
  // The path below is invalid if `member` is a file, as it may be in an export.
  const database = own?.isDirectory && (await files.stat(`${path}/member/snap/db`).catch(() => {}))
  const stat = database || own
  if (stat === undefined) return ''
  // The time of a folder also changes with an editor's temporary files.
  return stat.isDirectory ? `${stat.inode}` : `${stat.inode} ${stat.size} ${stat.modifiedNs}`
}

function specAtMoment(spec: SourceSpec | undefined, at: Moment): SourceSpec | undefined {
  if (at === undefined) return spec
  const text = at.trim().replace(/^@/, '')
  const moment = /^0+$|^\d{16,}$/.test(text) ? undefined : parseMoment(text)
  if (moment === undefined) throw new ScreenError(notAMomentMessage(text))
  if (moment.history !== undefined) throw new ScreenError(earlierHistoryMessage)
  return { ...(spec ?? { kind: 'cluster' }), ...moment }
}

/** The timeline of the UIs has the revisions of one history only, the newest. */
export const earlierHistoryMessage =
  'to browse a backup from before the cluster was restored, first save it as a snapshot: ' +
  'snapshot save FILE --from FOLDER@h1'
