// `isAvailable` decides whether clients can use a cluster, although it may not be healthy.

import type { ClusterHealth } from './cluster-health.js'

/**
 * Returns whether a voter has served a linearizable read, which needs a quorum, and nothing is
 * known to refuse writes. A member of another cluster has the quorum of that cluster.
 */
export const isAvailable = (health: ClusterHealth): boolean =>
  health.hasQuorum &&
  health.alarms.length === 0 &&
  !health.violations.some(({ symptom }) => symptom === 'quotaReached') &&
  health.members.some(({ result, state }) => result?.isServing === true && state !== 'separate')
