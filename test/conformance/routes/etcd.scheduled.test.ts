// Runs every scenario through every route, on members that run the etcd on the PATH.

import { ignoreStalls } from '../../support/clocks/stalls.js'
import { describeWithEtcd } from '../../support/servers/real-etcd.js'
import { testCell, withoutLogin } from './cells.js'
import { allRoutes } from './routes.js'
import { scenarios } from './table.js'

ignoreStalls()

describeWithEtcd('on etcd', () => {
  for (const scenario of scenarios) {
    for (const route of allRoutes) testCell(scenario, { server: 'etcd', route, ...withoutLogin })
  }
})
