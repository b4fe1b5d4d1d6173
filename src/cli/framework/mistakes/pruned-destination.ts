// This module keeps --prune from deleting the keys of other applications. `"/prod/$app"` ends with
// the separator if the variable is not set.

import type { KeyDirectory } from '../../../data/keyspace/key-directory.js'
import { childPrefix } from '../../../data/keyspace/key-directory.js'
import { displayText } from '../../output/text/display-text.js'
import { UsageError } from '../errors.js'

interface PrunedDestination {
  /** The destination as it was typed. */
  readonly typed: KeyDirectory
  /** What the message calls the destination. */
  readonly name: string
  /** The prefix of the source, if it has one. */
  readonly source: KeyDirectory | undefined
  /** Whether --force already accepts suspicious input, and so cannot accept the destination too. */
  readonly isForceUsed?: boolean | undefined
}

/** A folder that keeps its name, as from `/staging/shop/` to `/prod/shop/`, is complete. */
export function checkPrunedDestination(destination: PrunedDestination): void {
  const { typed, name, source, isForceUsed } = destination
  const { prefix, separator } = typed
  const lastName = lastNameOf(typed)
  const keepsName =
    lastName !== undefined && source !== undefined && lastName === lastNameOf(source)
  if (keepsName || !childPrefix(typed).equals(prefix)) return
  const problem =
    prefix.length === 0
      ? `${name} is empty, so --prune could delete every key`
      : `${name} ends with ${displayText(separator)}, ` +
        `so --prune could delete every folder below ${displayText(prefix)}`
  // Without its separator, the prefix would delete the same keys, so that is not offered.
  const otherwise = isForceUsed
    ? 'correct the input, because --force does not accept both'
    : 'add --force'
  const advice = `End it with the name of the folder to prune, or ${otherwise}`
  throw new UsageError(`${problem}; is a shell variable unset? ${advice}`)
}

const lastNameOf = ({ prefix, separator }: KeyDirectory): string | undefined =>
  prefix.toString('latin1').split(separator.toString('latin1')).findLast(Boolean)
