// These tests compare tsctl, against the bundled server and against a real etcd, with recordings of
// etcdctl 3.4.23 against a real etcd. They compare standard output byte for byte, the exit code and
// standard error.

import { ignoreStalls } from '../support/stalls.js'
import { allowSlowTests } from '../support/timeouts.js'
import { tsctl } from './golden/clients.js'
import { describeGolden } from './golden/suite.js'

allowSlowTests()
ignoreStalls()

describeGolden(tsctl, 'bundled')
describeGolden(tsctl, 'etcd')
