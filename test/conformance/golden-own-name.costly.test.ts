// These tests replay the recordings of etcdctl under the name tsctl. Only the cases in
// `ownNameExitCodes` and `ownNameFailures` may differ from those under the name etcdctl.

import { ignoreStalls } from '../support/clocks/stalls.js'
import { tsctl } from './golden/clients.js'
import { describeGolden } from './golden/suite.js'

ignoreStalls()

describeGolden(tsctl, 'bundled')
