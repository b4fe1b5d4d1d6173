// Runs every scenario through every route, on members that run the etcd on the PATH.

import { ignoreStalls } from '../../support/clocks/stalls.js'
import { describeWithEtcd } from '../../support/servers/real-etcd.js'
import { testRoutes } from './cells.js'

ignoreStalls()

describeWithEtcd('on etcd', () => testRoutes('etcd'))
