// This module resolves the global flags of one run, with the context that applies to it.

import { once } from '../../../platform/once.js'
import type { ContextSelectionInput } from '../../command-line/flags/contexts-location.js'
import type { ClusterContext, Settings } from '../../command-line/flags/global-flags.js'
import { formatDebugSettings, resolveSettings } from '../../command-line/flags/settings.js'
import { loadCurrentContext } from '../contexts/current.js'
import type { OutputState } from '../streams/io.js'

/**
 * The settings are resolved at their first use, so that an invalid variable or contexts file does
 * not break a command that never needs them.
 */
export async function loadSettings(
  input: ContextSelectionInput & { readonly isServer?: boolean | undefined },
  output: OutputState,
): Promise<() => Settings> {
  let context: ClusterContext | undefined
  let failure: unknown
  try {
    if (!input.isServer) context = await loadCurrentContext(input)
  } catch (error) {
    failure = error
  }
  return once(() => {
    if (failure !== undefined) throw failure
    const settings = resolveSettings(input, context)
    output.isDebug = settings.options.debug
    output.color = settings.options.color
    if (output.isDebug) output.writeStderr(formatDebugSettings(input, settings))
    return settings
  })
}
