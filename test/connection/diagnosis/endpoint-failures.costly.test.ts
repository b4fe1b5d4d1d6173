// Tests the failures that arise while connecting to a server, as a user experiences them.
// diagnosis.scheduled.test.ts also runs the slow and the similar scenarios.
import { ignoreStalls } from '../../support/clocks/stalls.js'
import { endpointScenarios } from './endpoint-scenarios.js'
import { describeQuickScenarios } from './scenario-checks.js'

ignoreStalls()

describeQuickScenarios(endpointScenarios)
