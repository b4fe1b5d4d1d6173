// This module adapts an explanation to a command's second cluster, as in `copy --to`. The remedies
// normally suggest global flags, which would change the connection to the first cluster.
import { type Observation, suggestsConnectionFlag } from '../../connection/diagnosis/diagnosis.js'
import type { SecondCluster } from '../command.js'
import { formatSuggestedCommand } from '../runtime/suggested/suggested-command.js'

const destinationFlags = {
  userFlag: '--dest-user=',
  userSource: '--dest-user',
  passwordSource: '--dest-password',
  givePassword: 'pass --dest-password',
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
    const command = formatSuggestedCommand(['context', 'set', cluster.context])
    const givePassword = `run \`${command} --password-command COMMAND\``
    const text = `context ${cluster.context}: ${format(adapt(symptoms, { givePassword }))}`
    if (!symptoms.some(suggestsConnectionFlag)) return text
    return `${text}pass such flags to \`${command}\`, not to this command\n`
  }
  // The address of this cluster is an argument, so a remedy names it without a flag.
  const flags = { endpointsFlag: '', serverNameFlag, ...('access' in cluster && destinationFlags) }
  return `cluster ${cluster.endpoints.join(',')}: ${format(adapt(symptoms, flags))}`
}

/** A cluster with its own credentials never uses ETCDCTL_PASSWORD, whatever else is set. */
const adapt = (symptoms: readonly Observation[], facts: Observation['facts']): Observation[] =>
  symptoms.map((it) => ({
    ...it,
    symptom: it.symptom === 'passwordIgnored' ? 'passwordMissing' : it.symptom,
    facts: { ...it.facts, ...facts },
  }))
