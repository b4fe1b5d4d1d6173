// Runs every scenario through every route, on members that run the bundled server.
import { ignoreStalls } from '../../support/clocks/stalls.js'
import { testCell, withoutLogin } from './cells.js'
import { allRoutes } from './routes.js'
import { scenarios } from './table.js'

ignoreStalls()

for (const scenario of scenarios) {
  for (const route of allRoutes) testCell(scenario, { server: 'tsctl', route, ...withoutLogin })
}
