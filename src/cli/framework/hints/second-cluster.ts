// This module adapts an explanation to a command's second cluster, as in `copy --to`. The remedies
// normally suggest global flags, which would change the connection to the first cluster.
import {
  type Observation,
  suggestsConnectionFlag,
} from '../../../connection/diagnosis/diagnosis.js'
import type { SecondCluster } from '../command.js'
import { formatSuggestedCommand } from './suggested-command.js'

const destinationFlags = {
  userFlag: '--dest-user=',
  userSource: '--dest-user',
  passwordSource: '--dest-password',
  cacertFlag: '--dest-cacert=',
  certFlag: '--dest-cert=',
  keyFlag: '--dest-key=',
}

/** Only a context can give a second cluster a server name. */
const serverNameFlag = 'a context with --tls-server-name='

export function explainForSecondCluster(
  symptoms: readonly Observation[],
  cluster: SecondCluster,
  format: (symptoms: readonly Observation[]) => string,
): string {
  if (symptoms.length === 0) return ''
  if ('context' in cluster) {
    const text = `context ${cluster.context}: ${format(symptoms)}`
    if (!symptoms.some(suggestsConnectionFlag)) return text
    const command = formatSuggestedCommand(['context', 'set', cluster.context])
    return `${text}pass such flags to \`${command}\`, not to this command\n`
  }
  // The address of this cluster is an argument, so a remedy names it without a flag.
  const flags = { endpointsFlag: '', serverNameFlag, ...('access' in cluster && destinationFlags) }
  const adapted = symptoms.map((symptom) => ({ ...symptom, facts: { ...symptom.facts, ...flags } }))
  return `cluster ${cluster.endpoints.join(',')}: ${format(adapted)}`
}
