// This module simulates every kind of consumer of a watch, on one cluster that is written,
// compacted and restored while their connections break. All of a consumer above its gRPC channel is
// production code. `ledger.ts` has the checks, and `exceptions.ts` the restores that may be missed.
import { systemRandom } from '../../../src/platform/random.js'
import { systemClock } from '../../../src/platform/time/clock.js'
import { seededRandom } from '../../support/values/seeded-random.js'
import { ModelChannel } from '../etcd-model/channel.js'
import { ModelCluster } from '../etcd-model/cluster.js'
import type { Simulate } from '../seed-runner.js'
import { clockOf, Lifetime, VirtualTime } from '../virtual-time.js'
import { makeMirrorCommand, waitCommand, watchCommand } from './commands.js'
import type { Consumer, ConsumerDeps, StartConsumer } from './consumer.js'
import { Faults } from './faults.js'
import { Ledger } from './ledger.js'
import { channelsByHost } from './model-channel.js'
import { libraryCache, libraryWatch, uiFeed } from './programs.js'

const consumers: Readonly<Record<string, StartConsumer>> = {
  watch: watchCommand({ initial: false, state: false }),
  'watch --initial': watchCommand({ initial: true, state: false }),
  'watch --state': watchCommand({ initial: false, state: true }),
  'watch --initial --state': watchCommand({ initial: true, state: true }),
  wait: waitCommand,
  'make-mirror': makeMirrorCommand,
  'the feed': uiFeed,
  'watch()': libraryWatch,
  'cache()': libraryCache,
}

const faultsEndMs = 8000
/** The longest outage, the longest restart, and the backoff of a watch end within this time. */
const settleMs = 10_000
const deliveryIntervalMs = 100

export const simulateWatches: Simulate = async (seed) => {
  const random = seededRandom(seed)
  const pick = <T>(items: readonly T[]): T => items[random(items.length)]
  const time = new VirtualTime()
  const clock = clockOf(new Lifetime(time, random), time)
  // The library takes no clock. The bundle has its own copy of both objects.
  Object.assign(systemClock, clock)
  Object.assign(systemRandom, { below: random })
  const trace: string[] = []
  const failures: string[] = []
  const statistics: Record<string, number> = {}
  const log = (line: string): void => void trace.push(`${time.now.toFixed().padStart(6)} ${line}`)
  const version = pick(['3.4.23', '3.7.0', '3.7.0'] as const)
  const cluster = new ModelCluster(clock.now, { version, pageKeysMax: pick([1, 1, 2, 1000]) })
  cluster.history.logOffset = 3
  const channels: ModelChannel[] = []
  const isSettling = (): boolean => time.now >= faultsEndMs

  function createDeps(name: string): ConsumerDeps {
    const fail = (problem: string): void => {
      log(`${name}: FAILED: ${problem}`)
      failures.push(`${name}: ${problem}`)
    }
    const count = (outcome: string): void => {
      statistics[outcome] = (statistics[outcome] ?? 0) + 1
    }
    const ledgerDeps = { cluster, fail, count, log: (line: string) => log(`${name}: ${line}`) }
    return {
      cluster,
      clock,
      random,
      isSettling,
      fail,
      createLedger: (range, only) => new Ledger(ledgerDeps, range, only),
      createEndpoint(ledger, description = '') {
        const delayMs = pick([1, 10, 40])
        const createDelay = () => (deliver: () => void) => void clock.after(delayMs, deliver)
        const channel = new ModelChannel({ cluster, clock, random, createDelay, traffic: ledger })
        const host = `client${channels.push(channel)}`
        channelsByHost.set(host, channel)
        ledger.recordProcess()
        log(`${name}: starts ${description}`)
        return { endpoint: `${host}:2379`, close: () => void channel.close() }
      },
    }
  }

  const faults = new Faults({ cluster, channels, clock, random, log })
  while (cluster.history.revision < 12) faults.write(70)
  const running: Consumer[] = []
  const restoreAtMs = 1500 + random(4000)
  for (const [name, start] of Object.entries(consumers)) {
    // Some consumers are still listing, or have seen only their listing, at the restore.
    const leadMs = pick([60 + random(200), random(1000), random(restoreAtMs)])
    time.after(restoreAtMs - leadMs, () => running.push(start(createDeps(name))))
  }
  const repeat = (meanMs: number, action: () => void): void => {
    time.after(1 + random(2 * meanMs), () => {
      if (isSettling()) return
      action()
      repeat(meanMs, action)
    })
  }
  const watchedPercent = pick([10, 50, 90])
  repeat(pick([60, 300, 1000]), () => faults.write(watchedPercent))
  repeat(pick([700, 4000, 60_000]), () => faults.compact())
  repeat(pick([60, 400]), () => faults.cutConnection())
  repeat(3000, () => faults.lag())
  repeat(300, () => pick(running)?.restart?.())
  if (random(4) > 0) time.after(restoreAtMs, () => faults.restore(pick([0, 50, 90])))
  clock.every(deliveryIntervalMs, () => {
    for (const channel of channels) channel.advanceWatches({ notifies: random(20) === 0 })
  })

  await time.runUntil(faultsEndMs + settleMs)
  for (const consumer of running) consumer.check()
  await Promise.all(running.map((consumer) => consumer.close?.()))
  return { failure: failures.join('\n') || undefined, trace, statistics }
}
