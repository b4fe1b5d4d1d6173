// This module simulates a call that waits for its member, beside other traffic on its connection:
// serializable reads, the events of a watch, or a large response. `SilenceMonitor` and `Race` are
// production code. Each seed runs with and without the traffic, and these must hold:
//
// - A member without a quorum is left if another member serves reads, and otherwise it is kept.
// - Traffic does not delay that if the member rejects the probe. If the member holds the probe,
//   traffic delays it by a few round trips.
// - A healthy member is kept, however long other responses delay that to the probe.
//
// Each seed also runs a call whose response has begun: see `partial-response.ts`.
import { probes } from '../../../src/connection/channel/probes.js'
import type { Clock } from '../../../src/platform/time/clock.js'
import {
  type PendingCall,
  SilenceMonitor,
} from '../../../src/protocol/grpc/client/silence-monitor.js'
import { seededRandom } from '../../support/values/seeded-random.js'
import type { Simulate } from '../seed-runner.js'
import { createTickingClock, tickMs } from '../ticking-clock.js'
import { type MemberSetting, ModelConnection, memberStates } from './model-connection.js'
import { checkPartialResponse, responseChunkCount } from './partial-response.js'

interface Setting extends MemberSetting {
  readonly rivalStates: readonly MemberSetting['state'][]
  readonly traffic: 'reads' | 'events' | undefined
  readonly intervalMs: number
  /** When a healthy member begins a response that occupies the link for seconds. */
  readonly largeResponseAtMs: number
}

const durationMs = 6000

export const simulateFailover: Simulate = async (seed) => {
  const random = seededRandom(seed)
  const pick = <T>(items: readonly T[]): T => items[random(items.length)]
  const setting: Setting = {
    state: memberStates[seed % memberStates.length],
    rivalStates: [pick(memberStates), random(5) > 0 ? 'healthy' : 'leaderless'],
    roundTripMs: pick([2, 40, 200]),
    quorumMs: pick([2, 100, 1500]),
    chunkMs: 20,
    traffic: pick(['reads', 'events'] as const),
    intervalMs: 10 + random(100),
    largeResponseAtMs: random(1800),
  }
  const quietMs = await measureFailover({ ...setting, traffic: undefined })
  const busyMs = await measureFailover(setting)
  const describe = (ms?: number) => (ms === undefined ? 'kept' : `left after ${ms} ms`)
  const result = `${describe(quietMs)} alone, and ${describe(busyMs)} beside ${setting.traffic}`
  const responseSetting = {
    state: setting.state,
    roundTripMs: setting.roundTripMs,
    quorumMs: pick([2, 100]),
    chunkMs: pick([20, 400, 1500]),
    freezesAfter: pick([undefined, undefined, undefined, 1, 4, responseChunkCount]),
    hasWaitingCall: random(2) === 0,
  }
  return {
    failure: isCorrect(setting, { quietMs, busyMs })
      ? await checkPartialResponse(responseSetting)
      : `${setting.state}: ${result}`,
    trace: [JSON.stringify(setting), result, JSON.stringify(responseSetting)],
    statistics: { [busyMs === undefined ? 'kept' : 'left']: 1 },
  }
}

function isCorrect(
  { state, rivalStates, roundTripMs }: Setting,
  { quietMs, busyMs }: Record<'quietMs' | 'busyMs', number | undefined>,
): boolean {
  const mustLeave = state !== 'healthy' && rivalStates.includes('healthy')
  if (quietMs === undefined || busyMs === undefined) return !mustLeave && quietMs === busyMs
  const delayMsMax = state === 'leaderless' ? 0 : 250 + 3 * roundTripMs
  return mustLeave && busyMs <= quietMs + delayMsMax + 5 * tickMs
}

const createCall = (repeat = () => {}): PendingCall => ({
  isForwarded: false,
  isUnary: true,
  repeat,
  onOverdue() {},
})

/** Returns when the waiting call is repeated on another member, if it is. */
async function measureFailover(setting: Setting): Promise<number | undefined> {
  const { time, clock } = createTickingClock()
  const connections = [setting.state, ...setting.rivalStates].map(
    (state, index) => new ModelConnection(`m${index}`, clock, { ...setting, state }),
  )
  const addresses = connections.map(({ address }) => address)
  const monitor = new SilenceMonitor(connections[0], {
    clock,
    probes,
    rivals: { addresses, find: () => undefined, open: (it) => connections[addresses.indexOf(it)] },
    onLostRace: () => true,
  })
  let repeatedAtMs: number | undefined
  monitor.add(createCall(() => (repeatedAtMs = time.now)))
  if (setting.traffic !== undefined) startTraffic(setting, clock, connections[0], monitor)
  await time.runUntil(durationMs, () => repeatedAtMs !== undefined)
  monitor.stop()
  return repeatedAtMs
}

function startTraffic(
  { state, traffic, intervalMs, largeResponseAtMs }: Setting,
  clock: Clock,
  connection: ModelConnection,
  monitor: SilenceMonitor<ModelConnection>,
): void {
  function read(chunkCount: number): void {
    const call = createCall()
    monitor.add(call)
    connection.request({ chunkCount }, (index) => {
      monitor.recordData(call, { isFirst: index === 0 })
      if (index === chunkCount - 1) monitor.delete(call)
    })
  }
  const watch = { ...createCall(), isUnary: false }
  clock.every(intervalMs, () => {
    if (traffic === 'reads') read(1)
    else connection.request({}, () => monitor.recordData(watch, { isFirst: false }))
  })
  if (state === 'healthy') clock.after(largeResponseAtMs, () => read(150))
}
