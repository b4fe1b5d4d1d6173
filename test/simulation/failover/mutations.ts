// This module lists the bugs that `npm run sim -- failover --mutations` injects, one at a time.
import type { SourceMutation } from '../source-mutation.js'

const mutations: readonly SourceMutation[] = [
  {
    name: 'any response pauses a race',
    file: '../protocol/grpc/client/probe-race.ts',
    original: ' && this.#mayBeQueued()',
    replacement: '',
  },
  {
    name: 'responses outweigh a rejected probe',
    file: '../protocol/grpc/client/probe-race.ts',
    original: 'if (this.#isRejected) return false',
    replacement: '',
  },
  {
    name: 'responses hide a probe that is held',
    file: '../protocol/grpc/client/probe-race.ts',
    original: 'check.hasResponse = true',
    replacement: '',
  },
  {
    name: 'no response pauses a race',
    file: '../protocol/grpc/client/probe-race.ts',
    original: 'getProgress() !== progress',
    replacement: 'false',
  },
  {
    name: 'the link is not checked again once there is a winner',
    file: '../protocol/grpc/client/probe-race.ts',
    original: 'this.#queueCheck = undefined',
    replacement: '',
  },
]

export const failoverSimulation = {
  entryPoint: 'test/simulation/failover/simulation.ts',
  exportName: 'simulateFailover',
  mutations,
}
