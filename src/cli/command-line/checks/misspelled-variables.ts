// This module finds a variable that was probably meant for tsctl, but has no effect. A command with
// ETCDCTL_ENDPOINT would use another cluster.

import type { CommandContext } from '../../command.js'
import { UsageError } from '../../errors.js'
import { similarFlags } from '../arguments/similar-names.js'
import { envVariableName, type Settings } from '../flags/global-flags.js'

const clusterFlags = ['endpoints', 'discovery-srv', 'context']

/** Reports each of the unknown `variables` that resembles the name of a flag. */
export function checkVariables(
  { mistake, isDropIn }: Pick<CommandContext, 'mistake' | 'isDropIn'>,
  variables: readonly string[],
  { all, guardContext }: Settings,
): void {
  const flagNames = all.map(({ flag }) => flag.name)
  // Scripts for several versions set both spellings. The right one would not override these either.
  const isOverridden = (name: string): boolean => {
    const origin = all.find(({ flag }) => flag.name === name)?.origin
    return origin === 'context' ? guardContext?.isExplicit === true : origin !== 'default'
  }
  // A named context would override the other variables for the cluster, but not their flags.
  const isClusterDecided = (meant: readonly string[]): boolean =>
    meant.includes('context')
      ? all.some(({ flag, origin }) => origin === 'flag' && clusterFlags.includes(flag.name))
      : clusterFlags.some(isOverridden)
  for (const variable of variables) {
    const meant = similarFlags(variable.replace(/^[^_]*_/, '').replaceAll('_', '-'), flagNames)
    if (meant.length === 0 || meant.some(isOverridden)) continue
    const names = meant.map(envVariableName).join(' or ')
    if (!isDropIn && meant.some((it) => clusterFlags.includes(it)) && !isClusterDecided(meant))
      throw new UsageError(`${variable} selects no cluster; rename it to ${names}, or unset it`)
    mistake(`${variable} is ignored; did you mean ${names}?`)
  }
}
