// This module warns of a variable that was probably meant for tsctl, but has no effect. Without the
// warning, a command with ETCDCTL_ENDPOINT would silently use another cluster.

import { similarFlags } from '../arguments/similar-names.js'
import { envVariableName, type Settings } from '../flags/global-flags.js'

/** Returns a warning for each of the unknown `variables` that resembles the name of a flag. */
export function describeMisspelledVariables(
  variables: readonly string[],
  { all, guardContext }: Settings,
): string[] {
  const flagNames = all.map(({ flag }) => flag.name)
  // Scripts for several versions set both spellings. The right one would not override these either.
  const isOverridden = (name: string): boolean => {
    const origin = all.find(({ flag }) => flag.name === name)?.origin
    return origin === 'context' ? guardContext?.isExplicit === true : origin !== 'default'
  }
  return variables.flatMap((variable) => {
    const input = variable.replace(/^[^_]*_/, '').replaceAll('_', '-')
    const meant = similarFlags(input, flagNames)
    if (meant.length === 0 || meant.some(isOverridden)) return []
    return `${variable} is ignored; did you mean ${meant.map(envVariableName).join(' or ')}?`
  })
}
