// This module reports a command that has nothing to work on, because its prefix selects no key.

import {
  childPrefix,
  endsWithPunctuation,
  type KeyDirectory,
} from '../../../data/keyspace/key-directory.js'
import { describeEmptySource } from '../../../data/keyspace/plans/plan-checks.js'
import type { Source } from '../../../data/keyspace/sources/source.js'
import { formatCount } from '../../../platform/plural.js'
import { prefixRange } from '../../../protocol/etcd/key-range.js'
import { isEtcdError } from '../../../protocol/etcd/rpc-errors.js'
import { type CommandContext, CommandError } from '../../command.js'
import { displayText } from '../../output/text/display-text.js'
import { suggestSeparator } from '../suggested/suggested-command.js'

interface SelectedKeys {
  readonly source: Source
  readonly directory: KeyDirectory
}

interface EmptySourceRules {
  readonly mayBeEmpty?: boolean
  /** Whether the keys are written under another prefix, to which the separator is appended. */
  readonly getsNewPrefix?: boolean
}

/**
 * Returns a sentence if none of `sides` has a key, which is a likely mistake unless it
 * `mayBeEmpty`. It throws if other keys begin with the prefix.
 */
export async function checkHasKeys(
  ctx: CommandContext,
  sides: readonly SelectedKeys[],
  rules: EmptySourceRules = {},
): Promise<string | undefined> {
  const problems = new Set<string>()
  for (const { source, directory } of sides) {
    const problem = await describeEmptySource(source, directory).catch((error: unknown) => {
      // The command may have read only the part of the directory that an export covers.
      if (isEtcdError(error, 'permissionDenied')) return undefined
      throw error
    })
    if (problem === undefined) return undefined
    problems.add(problem)
  }
  for (const side of sides) await refusePartialName(side, rules)
  const text = [...problems].join(', and ')
  if (!rules.mayBeEmpty) ctx.mistake(text)
  return text
}

/** Throws if `del --prefix` would select keys, although the directory is empty. */
async function refusePartialName(
  { source, directory }: SelectedKeys,
  { getsNewPrefix }: EmptySourceRules,
): Promise<void> {
  const { prefix } = directory
  if (childPrefix(directory).equals(prefix)) return
  // The user may be allowed to read only the directory.
  const [count = 0] = await source.countKeys([prefixRange(prefix)]).catch(() => [])
  if (count === 0) return
  const folder = displayText(childPrefix(directory))
  const others = `${formatCount(count, 'key begins', 'keys begin')} with ${displayText(prefix)}`
  const emptyFolder = `you mean the empty folder, write ${folder}`
  const advice =
    getsNewPrefix && !endsWithPunctuation(prefix)
      ? `if ${emptyFolder}`
      : `${suggestSeparator(prefix)}. If ${emptyFolder}`
  throw new CommandError(`there are no keys below ${folder}, but ${others}; ${advice}`)
}
