// This module has the kinds of damage to the database. Each returns a description of what it did.
import { readMetas, readTree } from '../bbolt-image.js'
import type { Choices } from '../choices.js'
import { type Directory, databaseName } from '../directory.js'

export interface DatabaseTarget {
  readonly choices: Choices
  readonly files: Directory
  /** The file in `files`, which is changed in place. */
  readonly image: Buffer
  readonly undamaged: Buffer
  readonly earlierDatabases: readonly Buffer[]
}

export const sectorBytes = 512

/** A source is read as zeros beyond its end. */
const zeros = Buffer.of()

function overwrite(image: Buffer, source: Buffer, span: { start: number; end: number }): void {
  const { start, end } = span
  image.subarray(start, end).fill(0).set(source.subarray(start, end))
}

function pageSpan({ undamaged }: DatabaseTarget, id: number) {
  const [{ pageBytes }] = readMetas(undamaged)
  return { start: id * pageBytes, end: (id + 1) * pageBytes }
}

/** Picks all, some or one of the pages that the last commit wrote, apart from its meta page. */
function pickLastCommitPages({ choices, undamaged }: DatabaseTarget): number[] {
  const [last, previous] = readMetas(undamaged)
  const olderIds = new Set(readTree(undamaged, previous).pages.map(({ id }) => id))
  const ids = readTree(undamaged, last)
    .pages.map(({ id }) => id)
    .filter((id) => !olderIds.has(id))
  if (ids.length === 0 || choices.oneIn(3)) return ids
  const certainId = choices.pick(ids)
  return choices.oneIn(2) ? [certainId] : ids.filter((id) => id === certainId || choices.oneIn(2))
}

/** Picks pages with a bias towards the few that are not leaves of the key bucket. */
function pickPages({ choices, undamaged }: DatabaseTarget): number[] {
  const { pages } = readTree(undamaged)
  const [{ sizeBytes, pageBytes }] = readMetas(undamaged)
  if (choices.oneIn(5)) {
    const first = choices.below(sizeBytes / pageBytes)
    const length = Math.min(choices.between(2, 32), sizeBytes / pageBytes - first)
    return Array.from({ length }, (_, i) => first + i)
  }
  const rarePages = pages.filter(({ bucket, kind }) => bucket !== 'key' || kind === 'branch')
  const length = choices.pick([1, 1, 2, 5])
  return Array.from({ length }, () => choices.pick(choices.oneIn(4) ? rarePages : pages).id)
}

function replacePages(target: DatabaseTarget, ids: readonly number[], source: Buffer): string {
  for (const id of ids) overwrite(target.image, source, pageSpan(target, id))
  return describePages(target, ids)
}

function describePages({ undamaged }: DatabaseTarget, ids: readonly number[]): string {
  const { pages } = readTree(undamaged)
  const uses = new Map(pages.map(({ id, bucket, kind }) => [id, `${bucket || 'root'} ${kind}`]))
  return ids.map((id) => `${id} (${uses.get(id) ?? (id < 2 ? 'meta' : 'free')})`).join(', ')
}

const previousImage = (target: DatabaseTarget): Buffer => target.earlierDatabases.at(-1) ?? zeros

export const databaseDamage = {
  zeroedLastCommit: (target) => replacePages(target, pickLastCommitPages(target), zeros),

  unwrittenLastCommit: (target) =>
    replacePages(target, pickLastCommitPages(target), previousImage(target)),

  tornLastCommit(target) {
    const { choices, image } = target
    const ids = pickLastCommitPages(target)
    const source = choices.pick([zeros, previousImage(target)])
    for (const id of ids) {
      const { start, end } = pageSpan(target, id)
      const tear = start + choices.between(1, (end - start) / sectorBytes - 1) * sectorBytes
      const lostSpan = choices.pick([
        { start, end: tear },
        { start: tear, end },
        { start: tear, end: tear + sectorBytes },
      ])
      overwrite(image, source, lostSpan)
    }
    return describePages(target, ids)
  },

  zeroedPages: (target) => replacePages(target, pickPages(target), zeros),

  stalePages(target) {
    const descriptions = pickPages(target).map((id) => {
      const { start, end } = pageSpan(target, id)
      const page = target.undamaged.subarray(start, end)
      const sources = target.earlierDatabases.filter(
        (earlier) => earlier.length >= end && !earlier.subarray(start, end).equals(page),
      )
      return replacePages(target, [id], sources.length > 0 ? target.choices.pick(sources) : zeros)
    })
    return descriptions.join(', ')
  },

  lostMetaPages(target) {
    const [last, previous] = readMetas(target.undamaged)
    const ids = target.choices.pick([[last.pageId], [previous.pageId], [0, 1], [0, 1]])
    return `${replacePages(target, ids, zeros)}; the last commit used ${last.pageId}`
  },

  cutDatabase({ choices, files, image, undamaged }) {
    const unitBytes = choices.pick([1, sectorBytes, readMetas(undamaged)[0].pageBytes])
    const sizeBytes = choices.oneIn(10)
      ? 0
      : choices.below(undamaged.length / unitBytes) * unitBytes
    files.set(databaseName, image.subarray(0, sizeBytes))
    return `to ${sizeBytes} of ${undamaged.length} bytes`
  },

  missingDatabase({ files }) {
    files.delete(databaseName)
    return databaseName
  },
} satisfies Record<string, (target: DatabaseTarget) => string>
