// These tests check that the real etcdctl prints the same output against the bundled server as was
// recorded against a real etcd.

import { allowSlowTests } from '../support/timeouts.js'
import { etcdctl } from './golden/clients.js'
import { describeGolden } from './golden/suite.js'

allowSlowTests()

describeGolden(etcdctl, 'bundled')
