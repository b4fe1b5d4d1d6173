// This module expresses a context (a saved cluster configuration) as the connection flags of the
// fast path. The rules for reading a context and for merging it with the command line and the
// environment are those of the full CLI.

import type { Environment } from '../command.js'
import { type ClusterContext, globalFlags } from '../command-line/flags/global-flags.js'
import { formatFlagValue, resolveSettings } from '../command-line/flags/settings.js'
import { connectionFlags, type FlagName, type SimpleArguments } from './arguments.js'

/**
 * Returns the value of every connection flag that any layer sets, or undefined if a layer sets
 * another flag. Throws if a value is invalid.
 */
export function resolveConnectionFlags(
  context: ClusterContext,
  { flags, env }: { flags: SimpleArguments['flags']; env: Environment },
): SimpleArguments['flags'] | undefined {
  const texts: ReadonlyMap<string, string> = flags
  const given = globalFlags.filter(({ name }) => texts.has(name))
  const parsed = {
    explicitFlags: new Set(texts.keys()),
    values: Object.fromEntries(
      given.map((flag) => [flag.key, flag.parse(texts.get(flag.name) ?? '', undefined)]),
    ),
  }
  const resolved = new Map<FlagName, string>()
  for (const { flag, value, origin } of resolveSettings({ parsed, env }, context).all) {
    if (origin === 'default' || flag.key === 'strict') continue
    const name = connectionFlags.find((candidate) => candidate === flag.name)
    if (name === undefined) return undefined
    resolved.set(name, formatFlagValue(flag, value))
  }
  return resolved
}
