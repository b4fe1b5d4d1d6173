// Tests the failures that arise after a server is reached, as a user experiences them.
// diagnosis.scheduled.test.ts also runs the slow and the similar scenarios.
import { ignoreStalls } from '../../support/clocks/stalls.js'
import { clusterScenarios } from './cluster-scenarios.js'
import { memberScenarios } from './member-scenarios.js'
import { describeQuickScenarios } from './scenario-checks.js'

ignoreStalls()

describeQuickScenarios([...clusterScenarios, ...memberScenarios])
