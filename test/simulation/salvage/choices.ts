// `Choices` makes the seeded decisions of a workload or of its damage.
import assert from 'node:assert'
import type { Random } from '../../../src/platform/random.js'
import { seededRandom } from '../../support/values/seeded-random.js'

export class Choices implements Random {
  readonly below: (limit: number) => number

  constructor(seed: number) {
    this.below = seededRandom(seed)
  }

  /** Both limits are inclusive. */
  between(min: number, max: number): number {
    return min + this.below(max - min + 1)
  }

  oneIn(count: number): boolean {
    return this.below(count) === 0
  }

  pick<T>(items: readonly T[]): T {
    const item = items[this.below(items.length)]
    assert(item !== undefined, 'there is nothing to pick')
    return item
  }

  weighted<T>(items: readonly (readonly [weight: number, item: T])[]): T {
    return this.pick(items.flatMap(([weight, item]) => Array<T>(weight).fill(item)))
  }

  bytes(count: number): Buffer {
    return Buffer.from(Array.from({ length: count }, () => this.below(256)))
  }
}
