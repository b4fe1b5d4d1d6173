// This module gives the advice for --recursive and similar flags of a command that deletes or
// grants. In other tools they select a directory, but `/db --prefix` also selects `/db2`.

import { describeEmpty } from '../command-line/arguments/declaration.js'
import { parseBool } from '../command-line/arguments/flag-values.js'
import { ParseError, parseCommandLine, type UnknownFlag } from '../command-line/arguments/parse.js'
import { equivalentFlag } from '../command-line/arguments/similar-names.js'
import type { ResolvedCommand } from '../command-line/resolve-command.js'
import { quoteForLocalShell } from '../runtime/suggested/suggested-command.js'

export interface FlagAdvice {
  /** The line that precedes the error. */
  readonly explanation: string
  readonly suggestions: readonly string[]
}

/** Returns undefined if `flag` is no such flag, or if --prefix alone does its job. */
export function adviseOnRecursiveFlag(
  flag: UnknownFlag,
  resolved: ResolvedCommand,
): FlagAdvice | undefined {
  const effect = resolved.node?.kind === 'command' ? resolved.node.effect : undefined
  if (effect !== 'delete' && effect !== 'grant') return undefined
  if (equivalentFlag(flag.name, ['prefix']) === undefined) return undefined
  const key = findKey(flag, resolved)
  // With --prefix, that would select every key.
  if (key === '') return { explanation: `${describeEmpty('the key')}\n`, suggestions: [] }
  if (key?.endsWith('/')) return undefined
  const isUsable = key !== undefined && !key.endsWith('*') && !key.startsWith('-')
  const name = isUsable ? key : 'KEY'
  const [prefix, sibling] = [`${name}/`, `${name}2`].map(quoteForLocalShell)
  const explanation = `end the key with a slash, because --prefix alone also selects ${sibling}\n`
  return { explanation, suggestions: [`${prefix} --prefix`] }
}

/** Returns the key that the line would have without `flag`, if it has exactly one. */
function findKey(
  { name }: UnknownFlag,
  { remainingArgs, flags, declaredArgs }: ResolvedCommand,
): string | undefined {
  const accepted = { name, short: name, key: name, isBoolean: true, parse: parseBool }
  try {
    const { positionals } = parseCommandLine(remainingArgs, [...flags, accepted])
    // The last declared argument is the end of the range, which --prefix replaces.
    return positionals.length === declaredArgs.length - 1 ? positionals.at(-1) : undefined
  } catch (error) {
    if (error instanceof ParseError) return undefined
    throw error
  }
}
