// Runs every scenario through every route, on members that run the bundled server.
import { ignoreStalls } from '../../support/clocks/stalls.js'
import { testRoutes } from './cells.js'

ignoreStalls()

testRoutes('tsctl')
