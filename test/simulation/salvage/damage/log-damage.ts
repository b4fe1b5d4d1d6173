// This module has the kinds of damage to the WAL and the .snap files. Each returns a description of
// what it did.
import type { Choices } from '../choices.js'
import type { Directory } from '../directory.js'
import type { Segment } from '../wal-image.js'
import { sectorBytes } from './database-damage.js'

export interface LogTarget {
  readonly choices: Choices
  readonly files: Directory
  /** The undamaged segments. */
  readonly segments: readonly Segment[]
}

const sectorStart = (offset: number): number => offset - (offset % sectorBytes)

/** Picks a byte in one of the last `entryCount` entries. */
function pickByte({ choices, files, segments }: LogTarget, entryCount: number) {
  const entries = segments.flatMap(({ name, entries }) => entries.map((e) => ({ name, ...e })))
  const { name, index, start, end } = choices.pick(entries.slice(-entryCount))
  const offset = choices.oneIn(5) ? start : choices.between(start, end - 1)
  const file = files.get(name) ?? Buffer.of()
  return { name, file, start, offset, location: `entry ${index}, offset ${offset} of ${name}` }
}

function flipBit(choices: Choices, file: Buffer, offset: number): void {
  if (offset < file.length) file[offset] = file.readUInt8(offset) ^ (1 << choices.below(8))
}

export const logDamage = {
  tornLog(target) {
    const losesOneSector = target.choices.oneIn(3)
    const { file, start, offset, location } = pickByte(target, losesOneSector ? 1 : 4)
    const end = losesOneSector ? sectorStart(offset) + sectorBytes : file.length
    file.subarray(Math.max(start, sectorStart(offset)), end).fill(0)
    return location
  },

  cutLog(target) {
    const { name, file, offset, location } = pickByte(target, target.choices.pick([3, 20, 200]))
    target.files.set(name, file.subarray(0, offset))
    return location
  },

  damagedLog(target) {
    const { choices } = target
    const { file, offset, location } = pickByte(target, choices.pick([20, Infinity]))
    if (choices.oneIn(2)) {
      flipBit(choices, file, offset)
      return `a flipped bit at ${location}`
    }
    const length = choices.pick([1, 8]) * sectorBytes
    file.subarray(sectorStart(offset), sectorStart(offset) + length).fill(0)
    return `${length} zeros around ${location}`
  },

  missingLog({ choices, files, segments }) {
    const names = (choices.oneIn(2) ? segments : [choices.pick(segments)]).map(({ name }) => name)
    for (const name of names) files.delete(name)
    return names.join(', ')
  },

  damagedSnapFiles({ choices, files }) {
    const snapFiles = [...files].filter(([name]) => name.endsWith('.snap'))
    const victims = choices.oneIn(2) ? snapFiles : snapFiles.slice(-1)
    const effect = choices.pick(['removed', 'emptied', 'cut', 'zeroed', 'flipped'] as const)
    for (const [name, file] of victims) {
      if (effect === 'removed') files.delete(name)
      else if (effect === 'zeroed') file.fill(0)
      else if (effect === 'flipped') flipBit(choices, file, choices.below(file.length))
      else files.set(name, file.subarray(0, effect === 'cut' ? choices.below(file.length) : 0))
    }
    return `${effect} the newest ${victims.length} of ${snapFiles.length}`
  },
} satisfies Record<string, (target: LogTarget) => string>
