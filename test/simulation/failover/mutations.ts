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
  {
    name: 'a call is not observed once its response has begun',
    file: '../protocol/grpc/client/silence-monitor.ts',
    original: 'if (isObserved) this.#receivingCalls.add(call)',
    replacement: '',
  },
  {
    name: 'a probe waits behind the rest of a response',
    file: '../protocol/grpc/client/probe-race.ts',
    original: ' && !(isOwn && this.isWithinResponse)',
    replacement: '',
  },
  {
    name: 'a lost race repeats a response that keeps arriving',
    file: '../protocol/grpc/client/silence-monitor.ts',
    original: 'isWithinResponse ? this.#receivingCalls : []',
    replacement: 'this.#receivingCalls',
  },
  {
    name: 'a race continues although the response has resumed',
    file: '../protocol/grpc/client/silence-monitor.ts',
    original: 'if (this.#race?.isWithinResponse) this.#race.end()',
    replacement: '',
  },
  {
    name: 'every pause on a narrow link starts a race',
    file: '../protocol/grpc/client/silence-monitor.ts',
    original: 'pauseFactor * this.#arrival.longestPauseMs',
    replacement: '0',
  },
]

export const failoverSimulation = {
  entryPoint: 'test/simulation/failover/simulation.ts',
  exportName: 'simulateFailover',
  mutations,
}
