// This module defines the state that `wait` waits for, and describes a state that differs from it.
import { formatCount } from '../../../platform/plural.js'
import { quoteGoString } from '../../../protocol/etcd/quote.js'
import { goQuote } from '../../command.js'
import type { KeyTally } from './key-tally.js'

export interface WaitGoal {
  readonly key: string
  readonly isPrefix: boolean
  /** The number of matching keys that is enough, or `deleted` if none may be left. */
  readonly until: number | 'deleted'
  /** The value that a key must have to match. */
  readonly value: string | undefined
  /** Whether a key must meet --where to match. */
  readonly hasConditions: boolean
  /** Whether a key that cannot be judged counts as gone. */
  readonly allowsUnjudged: boolean
}

export const isReached = ({ until, allowsUnjudged }: WaitGoal, tally: KeyTally): boolean =>
  until === 'deleted'
    ? tally.matchCount === 0 && (allowsUnjudged || tally.unjudged === undefined)
    : tally.matchCount >= until

/** A longer value may be a certificate or a key, which does not belong in a log. */
const shownValueBytesMax = 60

/** Describes a value that differs from --value. */
export const describeValue = (value: Buffer): string =>
  value.length > shownValueBytesMax
    ? `another value of ${formatCount(value.length, 'byte')}`
    : `the value ${quoteGoString(value)}`

/** Describes the keys at the timeout. `elapsed` is a phrase such as `after 30s`. */
export const describeTimeout = (goal: WaitGoal, tally: KeyTally, elapsed: string): string =>
  goal.isPrefix
    ? describePrefix(goal, tally, elapsed)
    : `${goQuote(goal.key)} ${describeKey(goal, tally)} ${elapsed}`

function describeKey({ until, hasConditions }: WaitGoal, tally: KeyTally): string {
  if (until === 'deleted') return hasConditions ? 'still matches' : 'still exists'
  const mismatch = tally.firstMismatch
  return mismatch === undefined ? 'does not exist' : `has ${mismatch.description}`
}

function describePrefix(goal: WaitGoal, tally: KeyTally, elapsed: string): string {
  const { until, value, hasConditions } = goal
  const { matchCount, firstMatch, firstMismatch } = tally
  const noun = hasConditions || value !== undefined ? 'matching key' : 'key'
  const prefix = `the prefix ${goQuote(goal.key)}`
  const keys = formatCount(matchCount, noun)
  if (until === 'deleted') {
    return `${prefix} still has ${keys} ${elapsed}, such as ${quoteGoString(firstMatch ?? '')}`
  }
  const shortfall = `${prefix} has ${keys} ${elapsed}, not ${until}`
  if (firstMismatch === undefined) return shortfall
  const others = formatCount(tally.keyCount - matchCount, 'key does', 'keys do')
  const example = `${quoteGoString(firstMismatch.key)} has ${firstMismatch.description}`
  return `${shortfall}; ${others} not match, and ${example}`
}
