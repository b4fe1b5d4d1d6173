// This module keeps --prune from deleting the keys of other applications. `"/prod/$app"` ends with
// the separator if the variable is not set.

import type { KeyDirectory } from '../../../data/keyspace/key-directory.js'
import { childPrefix } from '../../../data/keyspace/key-directory.js'
import { UsageError } from '../../errors.js'
import { displayText } from '../../output/text/display-text.js'

interface PrunedDestination {
  /** The destination as it was typed. */
  readonly typed: KeyDirectory
  /** What the message calls the destination. */
  readonly name: string
  /** Without --yes, the user sees the deletions before any of them is made. */
  readonly yes: boolean
  /** Whether the argument also names the source, and so without its separator one more key. */
  readonly isSource?: boolean
  /** Whether --force already accepts suspicious input, and so cannot accept the destination too. */
  readonly isForceUsed?: boolean | undefined
}

export function checkPrunedDestination(destination: PrunedDestination): void {
  const { typed, name, yes, isSource, isForceUsed } = destination
  const { prefix, separator } = typed
  const question = 'is a shell variable unset?'
  if (prefix.length === 0 || prefix.equals(separator)) {
    const shape = prefix.length === 0 ? 'empty' : `only ${displayText(separator)}`
    const otherwise = isForceUsed
      ? 'correct the input, because --force does not accept both'
      : 'add --force'
    throw new UsageError(
      `${name} is ${shape}, so --prune could delete every key; ${question} ` +
        `Name the folder to prune, or ${otherwise}`,
    )
  }
  if (!yes || !childPrefix(typed).equals(prefix)) return
  const ownKey = displayText(prefix.subarray(0, -separator.length))
  throw new UsageError(
    `${name} ends with ${displayText(separator)}, so --prune could delete every folder below ` +
      `${displayText(prefix)}; ${question} If not, write the folder without its final separator` +
      (isSource ? `, which also selects the key ${ownKey}, or add --force` : ''),
  )
}
