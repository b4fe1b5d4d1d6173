// The table of scenarios: every command that contacts a cluster, in the ways that a route can
// affect. A command gives the result of the direct route, or refuses where its scenario says so.
//
// Each scenario runs on three new members. Behind a route, they advertise closed ports, except in
// one variant of each balancer. After each command, its output and the keys, leases, users, alarms
// and member list of every member are compared.
import type { Scenario } from './scenario.js'
import { accessScenarios } from './scenarios/access.js'
import { agentScenarios } from './scenarios/agents.js'
import { keyScenarios } from './scenarios/keys.js'
import { leaseScenarios } from './scenarios/leases.js'
import { maintenanceScenarios } from './scenarios/maintenance.js'
import { membershipScenarios } from './scenarios/membership.js'
import { reportScenarios } from './scenarios/reports.js'
import { uiScenarios } from './scenarios/uis.js'

export const scenarios: readonly Scenario[] = [
  ...keyScenarios,
  ...leaseScenarios,
  ...accessScenarios,
  ...agentScenarios,
  ...maintenanceScenarios,
  ...membershipScenarios,
  ...reportScenarios,
  ...uiScenarios,
]
