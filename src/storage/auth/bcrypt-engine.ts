// This module computes hashes with bcrypt.ts: at once, in steps on the event loop, or on a worker
// thread. The single executable uses bcrypt-engine-bun.ts.

// `nextTurn` is imported instead of using the global `setImmediate`, so that logins keep working in
// tests that use fake timers.
import { setImmediate as nextTurn } from 'node:timers/promises'
import { bcryptSteps, digestOf, formatHash, startKeySchedule } from './bcrypt.js'
import { createBlowfish } from './blowfish.js'

export interface HashRequest {
  password: Buffer
  cost: number
  /** For a new hash, an engine may choose another random salt. */
  salt: Buffer
  /** The hash to verify. The result equals it if, and only if, the password is right. */
  expectedHash?: string
}

export interface BcryptEngine {
  hashSync(request: Omit<HashRequest, 'expectedHash'>): string
  /** Needs no worker thread, and blocks the event loop for at most about a millisecond. */
  hash(request: HashRequest): Promise<string>
  /** `call` sends a message to a worker that runs `workerSource`, and returns its response. */
  hashOnWorker(request: HashRequest, call: (message: object) => Promise<unknown>): Promise<string>
}

export const workerSource = `
  const blowfish = (${createBlowfish})()
  const { parentPort } = require('node:worker_threads')
  parentPort.on('message', ({ schedule, rounds }) => {
    blowfish.runRounds(schedule, rounds)
    parentPort.postMessage(schedule.state)
  })`

export const bcryptEngine: BcryptEngine = {
  hashSync({ password, cost, salt }) {
    const steps = bcryptSteps(password, { cost, salt })
    for (;;) {
      const step = steps.next()
      if (step.done) return formatHash({ cost, salt, digest: step.value })
    }
  },
  async hash({ password, cost, salt }) {
    return formatHash({ cost, salt, digest: await runSteps(bcryptSteps(password, { cost, salt })) })
  },
  async hashOnWorker({ password, cost, salt }, call) {
    const schedule = await runSteps(startKeySchedule(password, salt))
    // `workerSource` responds with the state.
    const state = (await call({ schedule, rounds: 2 ** cost })) as Int32Array
    return formatHash({ cost, salt, digest: digestOf(state) })
  },
}

async function runSteps<T>(steps: Generator<void, T, void>): Promise<T> {
  for (;;) {
    const step = steps.next()
    if (step.done) return step.value
    await nextTurn()
  }
}
