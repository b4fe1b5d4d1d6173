// This module decides which stored values `edit` and `put --set` may change.

import { textOf } from '../../../data/values/value-kind.js'
import { CommandError } from '../../command.js'
import { kubectlEditHint } from '../../output/text/decode.js'
import { displayText } from '../../output/text/display-text.js'

/**
 * Throws for binary values, which an editor would corrupt, and for Kubernetes objects, which the
 * API server must validate and convert.
 */
export function requireEditable({ key, value }: { key: Buffer; value: Buffer }): void {
  const kubectlCommand = kubectlEditHint({ key, value })
  if (kubectlCommand !== undefined) {
    const message = `${displayText(key)} is a Kubernetes object`
    throw new CommandError(
      `${message}, which must be edited through the API server: ${kubectlCommand}`,
    )
  }
  if (textOf(value) !== undefined) return
  const hint = '`tsctl put KEY < FILE` replaces it'
  throw new CommandError(`the value of ${displayText(key)} is not text; ${hint}`)
}
