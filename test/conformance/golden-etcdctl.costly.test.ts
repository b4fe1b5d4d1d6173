// These tests check that the real etcdctl prints the same output against the bundled server as was
// recorded against a real etcd.

import { ignoreStalls } from '../support/clocks/stalls.js'
import { etcdctl } from './golden/clients.js'
import { describeGolden } from './golden/suite.js'

ignoreStalls()

describeGolden(etcdctl, 'bundled')
