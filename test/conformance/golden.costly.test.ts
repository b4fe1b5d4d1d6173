// These tests continue golden.test.ts with the groups that need a cluster, processes or timeouts.

import { ignoreStalls } from '../support/clocks/stalls.js'
import { tsctlAsEtcdctl } from './golden/clients.js'
import { allGroups, describeGolden, quickGroups } from './golden/suite.js'

ignoreStalls()

describeGolden(
  tsctlAsEtcdctl,
  'bundled',
  allGroups.filter((name) => !quickGroups.includes(name)),
)
