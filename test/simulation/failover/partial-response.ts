// This part of the simulation has a unary call whose response has begun. These must hold:
//
// - If its member freezes before the status, the call is repeated on a member that serves reads.
// - A healthy member is kept, however far apart the chunks arrive, and only one pause is probed.
// - A response that keeps arriving is not repeated, even if its member has lost its quorum.
import { probes } from '../../../src/connection/channel/probes.js'
import { SilenceMonitor } from '../../../src/protocol/grpc/client/silence-monitor.js'
import { createTickingClock, tickMs } from '../ticking-clock.js'
import { type MemberSetting, ModelConnection } from './model-connection.js'

export interface ResponseSetting extends MemberSetting {
  /** How many chunks arrive before the member freezes. The status follows the last chunk. */
  readonly freezesAfter: number | undefined
  /** Whether another call waits for the member's quorum. */
  readonly hasWaitingCall: boolean
}

export const responseChunkCount = 8

/** A member without a quorum loses a race in any longer pause, and is then rightly left. */
const arrivingChunkMsMax = 400

/** Returns what is wrong with the treatment of the call, if anything. */
export async function checkPartialResponse(setting: ResponseSetting): Promise<string | undefined> {
  const { state, roundTripMs, chunkMs, freezesAfter } = setting
  const { repeatedAfterMs, probeCount } = await measure(setting)
  const result = repeatedAfterMs === undefined ? 'kept' : `left after ${repeatedAfterMs} ms`
  if (freezesAfter !== undefined) {
    // A race may have to wait for an earlier one, and for the interval between races.
    const limitMs = 2 * chunkMs + 10 * roundTripMs + 2500 + 10 * tickMs
    const isLeft = repeatedAfterMs !== undefined && repeatedAfterMs <= limitMs
    return isLeft ? undefined : `frozen within a response: ${result}`
  }
  const mustKeep = state === 'healthy' || chunkMs <= arrivingChunkMsMax
  if (mustKeep && repeatedAfterMs !== undefined) return `${state}, and responding: ${result}`
  const isProbedOften = state === 'healthy' && !setting.hasWaitingCall && probeCount > 2
  return isProbedOften ? `a response that kept arriving caused ${probeCount} races` : undefined
}

async function measure(setting: ResponseSetting) {
  const { chunkMs, freezesAfter, hasWaitingCall } = setting
  const { time, clock } = createTickingClock()
  const ownConnections: ModelConnection[] = []
  let isFrozen = false
  const openOwn = (): ModelConnection => {
    ownConnections.push(new ModelConnection('m0', clock, setting, () => isFrozen))
    return ownConnections[ownConnections.length - 1]
  }
  const own = openOwn()
  const rival = new ModelConnection('m1', clock, { ...setting, state: 'healthy' })
  const monitor = new SilenceMonitor(own, {
    clock,
    probes,
    rivals: {
      addresses: [own.address, rival.address],
      find: () => undefined,
      open: (address) => (address === rival.address ? rival : openOwn()),
    },
    onLostRace: () => true,
  })
  let lastChunkAtMs = 0
  let repeatedAfterMs: number | undefined
  let isComplete = false
  const repeat = (): void => {
    repeatedAfterMs ??= time.now - lastChunkAtMs
  }
  const call = { isForwarded: false, isUnary: true, repeat, onOverdue() {} }
  monitor.add(call)
  if (hasWaitingCall) monitor.add({ ...call, repeat() {} })
  own.request({ chunkCount: responseChunkCount }, (index) => {
    lastChunkAtMs = time.now
    monitor.recordData(call, { isFirst: index === 0 })
    isFrozen = index + 1 === freezesAfter
    isComplete = !isFrozen && index + 1 === responseChunkCount
  })
  const durationMs = (responseChunkCount + 2) * chunkMs + 6000
  await time.runUntil(durationMs, () => isComplete || repeatedAfterMs !== undefined)
  monitor.stop()
  return { repeatedAfterMs, probeCount: ownConnections.length - 1 }
}
