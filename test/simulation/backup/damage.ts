// This module damages one file or object of a simulated backup, and says what a reader can know of
// that.
import { groupObjectsByFile } from '../../../src/data/backup/bucket-layout.js'
import type { Chain } from '../../../src/data/backup/chain.js'
import { fileKindOf } from '../../../src/data/backup/file-names.js'
import { segmentsOf } from '../../../src/data/backup/ranges.js'
import type { Contents, Storage } from './storage.js'

export interface Damage {
  readonly description: string
  /** Whether `verify` must report it. */
  readonly isDetectable: boolean
  /** Whether it may have cut off the newest data, so that the backup looks like an earlier copy. */
  readonly cutsOffEnd: boolean
}

interface DamageDeps {
  readonly storage: Storage
  readonly contents: Contents
  /** The verified chain of `contents`. */
  readonly chain: Chain
  random(limit: number): number
}

/** Flips a bit in a file, truncates it or removes it. Returns undefined if there is no file. */
export async function injectDamage(deps: DamageDeps): Promise<Damage | undefined> {
  const { storage, contents, chain, random } = deps
  const listing = [...contents].map(([name, { length }]) => ({ name, size: length }))
  const files = groupObjectsByFile(listing, '')
  // Indexes and other files matter less, and the newest files most.
  const pattern = [/./, /\.db$/, /\.db$/, /\.changes$/, /\.changes$/][random(5)]
  const candidates = files.filter(({ name }) => pattern?.test(name))
  const file = candidates.at(-1 - random(random(3) === 0 ? 2 : candidates.length))
  const object = file?.objects[random(file.objects.length)]
  const content = object && contents.get(object.objectName)
  if (file === undefined || object === undefined || !content?.length) return undefined
  const kind = (['flip', 'flip', 'cut', 'remove'] as const)[random(4)] ?? 'flip'
  const offset = kind === 'remove' ? 0 : random(content.length)
  const flipped = Buffer.from(content)
  flipped.writeUInt8(content.readUInt8(offset) ^ (1 << random(8)), offset)
  const damaged = { flip: flipped, cut: content.subarray(0, offset), remove: undefined }
  await storage.write(object.objectName, damaged[kind])

  const segments = segmentsOf(chain.runs)
  const snapshots = chain.runs.flatMap((run) => run.snapshots)
  const validSize =
    segments.find(({ name }) => name === file.name)?.validSize ??
    snapshots.find((snapshot) => snapshot.file === file.name)?.size ??
    0
  // During a merge, two objects have the same bytes.
  const isOnlyCopy = file.parts.reduce((sum, { size }) => sum + size, 0) === file.size
  const isNewest = fileKindOf(file.name) === 'changes' && file.name >= (segments.at(-1)?.name ?? '')
  const cutsOffEnd = kind !== 'flip' && isNewest
  // Without its oldest file of a kind, a backup looks pruned.
  const isOldest = files.find(({ name }) => fileKindOf(name) === fileKindOf(file.name)) === file
  const looksPruned = kind === 'remove' && isOldest
  return {
    description: `${kind} ${object.objectName} at ${offset}`,
    isDetectable: object.offset + offset < validSize && isOnlyCopy && !cutsOffEnd && !looksPruned,
    cutsOffEnd,
  }
}
