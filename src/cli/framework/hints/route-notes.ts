// This module adds to an observation what the command's settings contribute to it: a proxy that is
// used or ignored.

import type { Observation } from '../../../connection/diagnosis/diagnosis.js'
import { withProxyNote } from '../../../connection/diagnosis/etcdctl-proxy.js'
import { parseProxyUrl } from '../../../connection/proxy/proxy-url.js'
import type { ClusterSettings } from './suggested-command.js'

export function withRouteNotes(
  observation: Observation,
  { settings, env }: ClusterSettings,
): Observation {
  const proxy = parseProxyUrl(settings.options.proxyUrl)
  if (proxy === undefined) return withProxyNote(observation, env)
  if (observation.symptom !== 'noAnswer') return observation
  const facts = { ...observation.facts, proxy: proxy.name }
  return { ...observation, symptom: 'noAnswerThroughProxy', facts }
}
