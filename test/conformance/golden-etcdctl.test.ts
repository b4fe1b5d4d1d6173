// golden-etcdctl.test.ts: the real etcdctl against the bundled server must print what it printed
// against a real etcd.

import { allowSlowTests } from '../support/timeouts.js'
import { etcdctl } from './golden/clients.js'
import { playGolden } from './golden/play.js'

allowSlowTests()

playGolden(etcdctl, 'bundled')
