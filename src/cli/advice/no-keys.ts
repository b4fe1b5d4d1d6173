// This module explains why a command has found no key: the argument is a prefix or a pattern, two
// arguments were meant as two keys, or a folder is a key.

import { argToBytes } from '../command-line/arguments/argument.js'
import { describeEmptyRange } from '../command-line/checks/key-checks.js'
import type { Hint } from '../output/notice.js'
import { displayText } from '../output/text/display-text.js'
import type { CommandContext } from '../runtime/command-context.js'
import { describeKeysBelow } from '../runtime/guards/keys-below.js'
import {
  countBelow,
  hasWildcard,
  mayExist,
  suggestFind,
  suggestPrefix,
} from '../runtime/guards/missing-prefix.js'
import type { Folder, NoKeys } from '../runtime/outcome.js'
import { findSimilarKey } from './similar-keys.js'

export async function adviseOnNoKeys(
  ctx: CommandContext,
  noKeys: NoKeys,
): Promise<Hint | undefined> {
  const { command, key, end, hasRangeFlag, isUnchecked } = noKeys
  if (end !== undefined) {
    // The range of `del` has been confirmed.
    const isShown = command === 'get' && !isUnchecked && ctx.audience.gets('hint')
    return isShown ? { text: describeEmptyRange(end) } : undefined
  }
  if (hasRangeFlag && !hasWildcard(noKeys)) return findSimilarKey(ctx, noKeys)
  if (await mayExist(ctx, noKeys)) {
    if (hasWildcard(noKeys) || !noKeys.hasKeyPattern) return undefined
    return suggestPrefix(ctx, noKeys, await countBelow(ctx, noKeys), 'only this key was compared')
  }
  if (hasWildcard(noKeys)) return suggestFind(ctx, noKeys)
  // Keys below this one would have made the command fail.
  if (noKeys.isDecisive) return undefined
  const count = await countBelow(ctx, noKeys)
  if (count !== 0 || !noKeys.expectsKeysBelow)
    return suggestPrefix(ctx, noKeys, count) ?? findSimilarKey(ctx, noKeys)
  const folder = displayText(argToBytes(key))
  return { text: `there is no such key; add --prefix to include the keys below ${folder}` }
}

export async function adviseOnEmptyFolder(folder: Folder & { mayBeKey?: boolean }): Promise<Hint> {
  const { source, directory, mayBeKey } = folder
  const name = displayText(directory.prefix)
  const range = { key: directory.prefix, range_end: Buffer.alloc(0) }
  // The user may be allowed to read only the keys below it.
  const [count] = mayBeKey && name !== '' ? await source.countKeys([range]).catch(() => []) : []
  if (count) return { text: `${name} is a key and has no keys under it; \`get\` prints its value` }
  const location = name && ` below ${name}`
  return { text: `no keys${location} in ${source.name} at revision ${await source.revision()}` }
}

export async function adviseOnKeyHistory(history: Folder & { isEmpty: boolean }): Promise<Hint[]> {
  const { source, directory, isEmpty } = history
  const key = displayText(directory.prefix)
  const keysBelow = await describeKeysBelow(source, directory)
  const advice = `to see changes there, use ${key}${directory.separator} instead of ${key}`
  return [
    ...(isEmpty ? [{ text: `the key ${key} has no history in ${source.name}` }] : []),
    ...(keysBelow === undefined ? [] : [{ text: `${keysBelow}; ${advice}` }]),
  ]
}
