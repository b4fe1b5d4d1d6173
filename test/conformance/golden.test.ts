// These tests compare tsctl against the bundled server with recordings of etcdctl 3.4.23 against a
// real etcd. They compare standard output byte for byte, the exit code and standard error.

import { ignoreStalls } from '../support/clocks/stalls.js'
import { tsctlAsEtcdctl } from './golden/clients.js'
import { describeGolden, quickGroups } from './golden/suite.js'

ignoreStalls()

describeGolden(tsctlAsEtcdctl, 'bundled', quickGroups)
