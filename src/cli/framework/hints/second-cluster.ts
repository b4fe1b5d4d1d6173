// This module adapts an explanation to a command's second cluster, as in `copy --to`. The remedies
// suggest global flags, which would change the connection to the first cluster.
import type { SecondCluster } from '../command.js'
import { formatSuggestedCommand } from './suggested-command.js'

/** A flag to add is written as `--flag=VALUE`, unlike the flags of a complete command. */
const suggestedFlag = /--(endpoints|user|cacert|cert|key)=(?=\S)/g

export function adaptToSecondCluster(explanation: string, cluster: SecondCluster): string {
  if ('context' in cluster) {
    const text = `context ${cluster.context}: ${explanation}`
    if (explanation.match(suggestedFlag) === null) return text
    const command = formatSuggestedCommand(['context', 'set', cluster.context])
    return `${text}pass such flags to \`${command}\`, not to this command\n`
  }
  const text = explanation.replace(suggestedFlag, (flag, name: string) => {
    if (name === 'endpoints') return ''
    return 'access' in cluster ? `--dest-${name}=` : flag
  })
  return `cluster ${cluster.endpoints.join(',')}: ${text}`
}
