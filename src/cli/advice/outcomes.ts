// This module has the advice for each kind of `Outcome`. It may read more keys, but it prints
// nothing itself.

import type { Hint } from '../output/notice.js'
import type { CommandContext } from '../runtime/command-context.js'
import type { Outcome } from '../runtime/outcome.js'
import { adviseOnEmptyFolder, adviseOnKeyHistory, adviseOnNoKeys } from './no-keys.js'

/** Returns hints, or the lines that explain an error. */
export async function adviseOn(outcome: Outcome, ctx: CommandContext): Promise<Hint[] | string> {
  switch (outcome.kind) {
    case 'noKeys':
      return toList(await adviseOnNoKeys(ctx, outcome))
    case 'emptyFolder':
      return [await adviseOnEmptyFolder(outcome)]
    case 'keyHistory':
      return adviseOnKeyHistory(outcome)
    case 'encodedValues':
      return [{ text: 'add --decode to print Kubernetes objects in a readable form' }]
    case 'endpointError':
      return (await import('./explain-error.js')).explainEndpointError(outcome.error, ctx)
    case 'error': {
      const { findRemedy } = await import('./remedies/find-remedy.js')
      const { path, parsed } = outcome.invocation
      const command = { name: path.join(' '), args: parsed.positionals, values: parsed.values }
      return toList(await findRemedy(outcome.error, ctx, command))
    }
  }
}

const toList = (hint: Hint | undefined): Hint[] => (hint === undefined ? [] : [hint])
