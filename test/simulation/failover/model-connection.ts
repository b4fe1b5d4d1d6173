// `ModelConnection` is a connection to one simulated member. Its responses share a link, on which
// they arrive in order and in chunks.
import { probes } from '../../../src/connection/channel/probes.js'
import type { Clock } from '../../../src/platform/time/clock.js'
import type { Address } from '../../../src/protocol/grpc/address.js'
import type { ProbeRequest, ProbeResult } from '../../../src/protocol/grpc/client/server-probe.js'
import { RpcError, Status } from '../../../src/protocol/grpc/status.js'

/** A `cutOff` member still names a leader, so it holds the probe instead of rejecting it. */
export const memberStates = ['healthy', 'leaderless', 'cutOff'] as const

export interface MemberSetting {
  readonly state: (typeof memberStates)[number]
  readonly roundTripMs: number
  /** How long a healthy member takes to consult a quorum. */
  readonly quorumMs: number
  /** The time for which one chunk of a large response occupies the link. */
  readonly chunkMs: number
}

export class ModelConnection {
  readonly acceptsCalls = true
  readonly hasCapacity = true
  readonly wasReady = true
  readonly address: Address
  readonly roundTripMs: number
  readonly #clock: Clock
  readonly #setting: MemberSetting
  readonly #isFrozen: () => boolean
  #linkFreeAtMs = 0

  constructor(host: string, clock: Clock, setting: MemberSetting, isFrozen = () => false) {
    this.address = { host, port: 2379 }
    this.roundTripMs = setting.roundTripMs
    this.#clock = clock
    this.#setting = setting
    this.#isFrozen = isFrozen
  }

  /** Sends a request that takes the member `workMs`, and reports each chunk of its response. */
  request({ workMs = 0, chunkCount = 1 }, onChunk: (index: number) => void): void {
    const clock = this.#clock
    const { chunkMs } = this.#setting
    const latencyMs = this.roundTripMs / 2
    clock.after(latencyMs + workMs, () => {
      for (let index = 0; index < chunkCount; index++) {
        this.#linkFreeAtMs = Math.max(this.#linkFreeAtMs, clock.now()) + (index > 0 ? chunkMs : 0)
        clock.after(
          this.#linkFreeAtMs - clock.now() + latencyMs,
          () => this.#isFrozen() || onChunk(index),
        )
      }
    })
  }

  probe(request: ProbeRequest): Promise<ProbeResult> {
    const { state, quorumMs } = this.#setting
    return new Promise((resolve) => {
      const serve = () => resolve({ response: Buffer.alloc(0) })
      const reject = () =>
        resolve({ error: new RpcError(Status.unavailable, 'etcdserver: no leader') })
      if (request !== probes.service) this.request({}, serve)
      else if (state === 'healthy') this.request({ workMs: quorumMs }, serve)
      else if (state === 'leaderless') this.request({}, reject)
    })
  }

  recordRoundTrip(): void {}
  pingNow(): void {}
  close(): void {}
}
