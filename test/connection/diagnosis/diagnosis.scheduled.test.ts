// Tests every failure scenario, including those that wait for real elections and timeouts, and
// those that repeat a problem with another cause or on a real etcd.
import { ignoreStalls } from '../../support/clocks/stalls.js'
import { scenarios } from './all-scenarios.js'
import { describeScenarios } from './scenario-checks.js'

ignoreStalls()

describeScenarios(scenarios, { repeatsDoctor: () => true })
