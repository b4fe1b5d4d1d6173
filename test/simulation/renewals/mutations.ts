// This module lists the bugs that `npm run sim -- renewals --mutations` injects, one at a time.
import type { SourceMutation } from '../source-mutation.js'

const mutations: readonly SourceMutation[] = [
  {
    name: 'a response that has waited is written as it is',
    file: '../server/rpc/ordered-responses.ts',
    original: 'if (isStale(exchange)) refresh()',
    replacement: '',
  },
  {
    name: 'any error status ends the batches',
    file: '../server/peer/client.ts',
    original: 'unknownPathStatuses.includes(response.status)',
    replacement: 'true',
  },
  {
    name: 'a leader without batches keeps getting them',
    file: '../server/peer/client.ts',
    original: 'unknownPathStatuses.includes(response.status)',
    replacement: 'false',
  },
]

export const renewalSimulation = {
  entryPoint: 'test/simulation/renewals/simulation.ts',
  exportName: 'simulateRenewals',
  mutations,
  models: {
    '^./request.js': 'test/simulation/renewals/model-http.ts',
    '/connection-pool.js': 'test/simulation/renewals/model-http.ts',
  },
}
