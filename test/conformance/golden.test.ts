// golden.test.ts: what a real etcdctl 3.4.23 printed against a real etcd, compared with what tsctl
// prints against the bundled server and against a real etcd: standard output byte for byte, the
// exit code, standard error.

import { allowSlowTests } from '../support/timeouts.js'
import { tsctl } from './golden/clients.js'
import { playGolden } from './golden/play.js'

allowSlowTests()

playGolden(tsctl, 'bundled')
playGolden(tsctl, 'etcd')
