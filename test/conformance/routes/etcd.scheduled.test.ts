// Runs every scenario through every route, on members that run the etcd on the PATH.
import { describeWithEtcd } from '../../support/real-etcd.js'
import { ignoreStalls } from '../../support/stalls.js'
import { testCell, withoutLogin } from './cells.js'
import { allRoutes } from './routes.js'
import { scenarios } from './table.js'

ignoreStalls()

describeWithEtcd('on etcd', () => {
  for (const scenario of scenarios) {
    for (const route of allRoutes) testCell(scenario, { server: 'etcd', route, ...withoutLogin })
  }
})
