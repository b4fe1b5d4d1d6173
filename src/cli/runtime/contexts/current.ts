// This module loads the context (saved cluster configuration) that applies to a command.

import type { Environment } from '../../command-line/arguments/program.js'
import {
  type ContextSelection,
  type ContextSelectionInput,
  locateContextsFile,
  selectContext,
} from '../../command-line/flags/contexts-location.js'
import type { ClusterContext } from '../../command-line/flags/global-flags.js'

/** Returns undefined if no name was given and the file has no current context. */
export async function loadSelectedContext(
  { name, isGuardOnly }: ContextSelection,
  env: Environment,
): Promise<ClusterContext | undefined> {
  const { loadContext } = await import('./file.js')
  const context = await loadContext(locateContextsFile(env), name)
  return isGuardOnly && context ? { ...context, isGuardOnly } : context
}

export async function loadCurrentContext(input: ContextSelectionInput) {
  const selection = selectContext(input)
  return selection && loadSelectedContext(selection, input.env)
}
