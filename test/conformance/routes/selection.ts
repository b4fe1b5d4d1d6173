// This module selects the cells that the scheduled files of this folder run. The whole table takes
// most of the scheduled tier's time, so a short scheduled run sets ROUTES=sample.
import { seededRandom } from '../../server/raft/seeded-random.js'

const cellsPerSample = 10

/** Returns all cells, or with ROUTES=sample one of every ten, which SEED selects. */
export function selectCells<Cell>(cells: readonly Cell[]): Cell[] {
  if (process.env.ROUTES !== 'sample') return [...cells]
  const below = seededRandom(Number(process.env.SEED ?? 1))
  const sample: Cell[] = []
  for (let first = 0; first < cells.length; first += cellsPerSample) {
    const group = cells.slice(first, first + cellsPerSample)
    sample.push(...group.splice(below(group.length), 1))
  }
  return sample
}
