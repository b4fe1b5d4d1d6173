// These tests check that the real etcdctl prints the same output against the bundled server as was
// recorded against a real etcd. golden/suite.ts selects the recordings.

import { ignoreStalls } from '../support/stalls.js'
import { allowSlowTests } from '../support/timeouts.js'
import { etcdctl } from './golden/clients.js'
import { describeGolden } from './golden/suite.js'

allowSlowTests()
ignoreStalls()

describeGolden(etcdctl, 'bundled')
