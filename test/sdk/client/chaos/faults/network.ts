// These faults break the programs' connections, and kill the command `watch`.
import assert from 'node:assert/strict'
import { setTimeout as delay } from 'node:timers/promises'
import { eventually } from '../../../../support/servers/cluster.js'
import { changeKeys, disconnect, type Fault, pick } from './fault.js'

export const cut: Fault = { inject: disconnect }

/** Lets a write be applied, loses its response, and rejects all connections until it has failed. */
export const lostResponse: Fault = {
  async inject({ scene, programs, random }) {
    const { cluster, journal } = scene
    const program = pick(programs, random)
    const settings = { retry: random(2) === 0, timeout: '1s' } as const
    await journal.waitFor('a write whose response is lost', async () => {
      // The program must have reconnected after an attempt that did not succeed.
      await eventually('a connection', () => program.etcd.count(scene.data.prefix))
      let writtenKey = ''
      let hasEnded = false
      let isApplied = false
      const writing = program
        .write((key) => {
          writtenKey = key
          const computeValue = (): string => {
            for (const proxy of cluster.proxies) proxy.discardResponses()
            return 'lost'
          }
          return program.etcd.update(key, computeValue, settings)
        })
        .finally(() => {
          hasEnded = true
        })
      await journal.waitFor('the write', async () => {
        isApplied = (await scene.readKeys(writtenKey)).some(({ key }) => key === writtenKey)
        return isApplied || hasEnded
      })
      const outcome = await cluster.whileDisconnected(() => journal.settle('the error', writing))
      assert(!(isApplied && outcome === 'failed'), `${writtenKey} exists, but failed for certain`)
      return isApplied && outcome === 'unknown'
    })
    journal.count('responses lost')
  },
}

/** Kills `tsctl watch` while it prints changes. */
export const killWatch: Fault = {
  async inject(context) {
    const killing = delay(context.random(40)).then(() => context.watchCommand.kill())
    await Promise.all([changeKeys(context, 20), killing])
  },
}
