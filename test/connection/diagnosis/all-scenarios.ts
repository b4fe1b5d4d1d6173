// This module lists all failure scenarios between a command and its cluster. Each one is set up on
// loopback and defines what the command reports, what `doctor` finds, and what fixes it.
import { clusterScenarios } from './cluster-scenarios.js'
import { endpointScenarios } from './endpoint-scenarios.js'
import { memberScenarios } from './member-scenarios.js'
import type { Scenario } from './scenario.js'

export const scenarios: readonly Scenario[] = [
  ...endpointScenarios,
  ...clusterScenarios,
  ...memberScenarios,
]
