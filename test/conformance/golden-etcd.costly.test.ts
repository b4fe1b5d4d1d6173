// These tests check that tsctl prints the same output against a real etcd as etcdctl 3.4.23 did in
// the recordings.

import { ignoreStalls } from '../support/clocks/stalls.js'
import { tsctlAsEtcdctl } from './golden/clients.js'
import { describeGolden } from './golden/suite.js'

ignoreStalls()

describeGolden(tsctlAsEtcdctl, 'etcd')
