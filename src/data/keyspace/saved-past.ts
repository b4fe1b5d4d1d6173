// saved-past.ts: what keys held before tsctl changed them, kept on this machine, because a cluster
// forgets it at its next compaction. A file for each command, readable by its owner alone:
//
//     undo-1766524800123-cdf818194e3a8c32-26-31.jsonl    when, cluster, first and last revision
//     {"key":"app/a","revision":26,"value":"1"}          changed at 26, was 1 before
//     {"key":"app/b","revision":26}                      new at 26
//     {"key":"app/c","revision":31,"isDeleted":true,"value":"3","lease":"694d81"}
//     {"endpoints":["10.0.0.7:2379"]}                    where the cluster was
//
// Clusters that were started with the same settings have the same id. So one has to be where it
// was, too; the newest file that knows a revision counts, and none with later ones than there are.
import { isUtf8 } from 'node:buffer'
import path from 'node:path'
import type { KeyRange } from '../../connection/key-range.js'
import type { Files } from '../../platform/files.js'
import { bytesOf, jsonRows, leaseOf, type Row } from './export-file.js'
import { sideOf } from './exported.js'
import { newPair } from './pairs.js'
import { type LeaseRule, type Planned, planned } from './plan.js'
import type { Source } from './source.js'
import type { Revisions } from './touched-keys.js'

export interface PastFolder {
  readonly files: Files
  readonly folder: string
  readonly wallMs: number
}

export interface Held {
  readonly value: Buffer
  readonly lease: bigint
}

export interface PastKey {
  readonly key: Buffer
  readonly before: Held | undefined
  readonly isDeleted: boolean
}

const bytesMax = 100 * 1024 * 1024
const ageMaxMs = 7 * 24 * 60 * 60 * 1000

interface Whereabouts {
  /** In hexadecimal. */
  readonly clusterId: string
  readonly endpoints: readonly string[]
}

/** Persisted format: the last line of an undo file. */
interface StoredUndoTrailer {
  readonly endpoints: readonly string[]
}

/** The same port, however it is written. */
const bareEndpoint = (endpoint: string): string =>
  endpoint.replace(/^https?:\/\//, '').replace(/^localhost(?=:|$)/, '127.0.0.1')

interface Named {
  readonly name: string
  readonly wallMs: number
  /** Undefined: not finished. */
  readonly about: { clusterId: string; first: number; last: number } | undefined
}

/** The newest first. */
async function savedFiles({ files, folder }: PastFolder): Promise<Named[]> {
  if (!(await files.exists(folder))) return []
  const found = (await files.list(folder)).flatMap((name): Named[] => {
    const parts = /^undo-(\d+)-(?:([0-9a-f]+)-(\d+)-(\d+)\.jsonl|.*\.part)$/.exec(name)
    if (parts === null) return []
    const [, wall, clusterId, first, last] = parts
    const about =
      clusterId === undefined ? undefined : { clusterId, first: Number(first), last: Number(last) }
    return [{ name, wallMs: Number(wall), about }]
  })
  return found.sort((one, other) => other.wallMs - one.wallMs)
}

/** Writes one file. Errors are those of the disk, or say that it has become too large. */
export class PastWriter {
  readonly #place: PastFolder
  readonly #file: string
  #handle: Awaited<ReturnType<Files['open']>> | undefined
  #size = 0
  #writing: Promise<void>

  constructor(place: PastFolder, random: number) {
    this.#place = place
    this.#file = path.join(place.folder, `undo-${place.wallMs}-${random}.part`)
    this.#writing = this.#open()
    this.#writing.catch(() => undefined)
  }

  async #open(): Promise<void> {
    const { files, folder } = this.#place
    await files.makeDir(folder)
    this.#handle = await files.open(this.#file, 'create')
  }

  /** What one revision changed. After a failure every further call fails, too. */
  add(keys: readonly PastKey[], revision: number): Promise<void> {
    const text = Buffer.from(keys.map((key) => `${lineOf(key, revision)}\n`).join(''))
    this.#writing = this.#writing.then(async () => {
      if (this.#size + text.length > bytesMax) throw new Error('they take more than 100 MB')
      await this.#handle?.write([text], this.#size)
      this.#size += text.length
    })
    return this.#writing
  }

  /** Gives the file its name, and removes what is too old or too much. */
  async finish({ clusterId, endpoints }: Whereabouts, { first, last }: Revisions): Promise<void> {
    const { files, folder, wallMs } = this.#place
    await this.#writing
    const trailer: StoredUndoTrailer = { endpoints: endpoints.map(bareEndpoint) }
    const end = `${JSON.stringify(trailer)}\n`
    await this.#handle?.write([Buffer.from(end)], this.#size)
    await this.#handle?.close()
    this.#handle = undefined
    const name = `undo-${wallMs}-${clusterId}-${first}-${last}.jsonl`
    await files.rename(this.#file, path.join(folder, name))
    let total = 0
    for (const other of await savedFiles(this.#place)) {
      const file = path.join(folder, other.name)
      total += (await files.stat(file))?.size ?? 0
      const isKept = total <= bytesMax && wallMs - other.wallMs <= ageMaxMs
      if (other.name !== name && !isKept) await files.remove(file)
    }
  }

  /** Leaves nothing behind. */
  async abandon(): Promise<void> {
    await this.#writing.catch(() => undefined)
    await this.#handle?.close().catch(() => undefined)
    await this.#place.files.remove(this.#file).catch(() => undefined)
  }
}

/**
 * Persisted format: the line of one key in an undo file. It is built as text, because objects for
 * JSON.stringify() took a tenth of the time of a large plan.
 */
function lineOf({ key, before, isDeleted }: PastKey, revision: number): string {
  const { value, lease = 0n } = before ?? {}
  const deleted = isDeleted ? ',"isDeleted":true' : ''
  const held = value === undefined ? '' : `,${field('value', value)}`
  const leased = lease === 0n ? '' : `,"lease":"${BigInt.asUintN(64, lease).toString(16)}"`
  return `{${field('key', key)},"revision":${revision}${deleted}${held}${leased}}`
}

const field = (name: string, bytes: Buffer): string =>
  isUtf8(bytes)
    ? `"${name}":${JSON.stringify(bytes.toString())}`
    : `"${name}Base64":"${bytes.toString('base64')}"`

/** What takes revisions back that the cluster itself has forgotten. */
export interface SavedPast {
  /** Of keys that stayed since. */
  changesBack(
    now: Pick<Source, 'get'>,
    ranges: readonly KeyRange[],
    leases: LeaseRule,
  ): AsyncIterable<readonly Planned[]>
}

/** Undefined unless everything that these revisions did is known. */
export async function savedPast(
  place: PastFolder,
  cluster: Whereabouts & { revision: number },
  revisions: readonly Revisions[],
): Promise<SavedPast | undefined> {
  const isAsked = (revision: number): boolean =>
    revisions.some(({ first, last }) => first <= revision && revision <= last)
  const known = new Set<unknown>(cluster.endpoints.map(bareEndpoint))
  const taken = new Set<number>()
  const parts: { name: string; revisions: ReadonlySet<number> }[] = []
  for (const { name, about } of await savedFiles(place)) {
    if (about?.clusterId !== cluster.clusterId || about.last > cluster.revision) continue
    if (!revisions.some(({ first, last }) => about.first <= last && first <= about.last)) continue
    const own = new Set<number>()
    let isThere = false
    for await (const rows of rowsOf(place, name)) {
      for (const row of rows) {
        const { endpoints } = row.fields
        if (Array.isArray(endpoints)) isThere = endpoints.some((one) => known.has(one))
        else own.add(revisionOf(row))
      }
    }
    if (!isThere) continue
    const more = new Set([...own].filter((revision) => isAsked(revision) && !taken.has(revision)))
    for (const revision of more) taken.add(revision)
    if (more.size > 0) parts.push({ name, revisions: more })
  }
  const askedCount = revisions.reduce((sum, { first, last }) => sum + last - first + 1, 0)
  if (taken.size < askedCount) return undefined
  return {
    async *changesBack(now, ranges, leases) {
      for (const { name, revisions: own } of parts) {
        for await (const rows of rowsOf(place, name)) {
          const wanted = rows.filter((row) => own.has(revisionOf(row)) && isIn(keyOf(row), ranges))
          yield await plannedBack(wanted, now, leases)
        }
      }
    },
  }
}

const revisionOf = ({ fields }: Row): number => Number(fields.revision)
const keyOf = ({ fields }: Row): Buffer => bytesOf(fields, 'key') ?? Buffer.alloc(0)
const isIn = (key: Buffer, ranges: readonly KeyRange[]): boolean =>
  ranges.some((range) => sideOf(key, range) === 0)

async function* rowsOf(
  { files, folder }: PastFolder,
  name: string,
): AsyncGenerator<readonly Row[]> {
  const file = path.join(folder, name)
  await using handle = await files.open(file, 'read')
  const read = handle.read.bind(handle)
  for await (const { rows } of jsonRows({ name: file, read }, { offset: 0, line: 1 })) yield rows
}

async function plannedBack(
  rows: readonly Row[],
  now: Pick<Source, 'get'>,
  leases: LeaseRule,
): Promise<Planned[]> {
  const current = await now.get(rows.map(keyOf))
  return rows.flatMap((row, at): Planned[] => {
    const [key, before, value] = [keyOf(row), current[at], bytesOf(row.fields, 'value')]
    const left = row.fields.isDeleted === true ? undefined : revisionOf(row)
    if (before?.modRevision !== left) return ['newer']
    if (value !== undefined && before?.value.equals(value)) return []
    const after = value && newPair({ key, value, lease: leaseOf(row.fields) })
    return [planned({ key, before, after }, { prune: true, onlyNew: false, leases })]
  })
}
