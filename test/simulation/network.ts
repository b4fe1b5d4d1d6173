// `SimulatedNetwork` implements the members' peer transport in a simulation. It delays, drops,
// duplicates and reorders messages, and cuts links in one or both directions. Messages are
// serialized, so members never share objects.
import { Message, MessageType } from '../../src/protocol/etcd/gen/raft.js'
import type { PeerHandlers, PeerTransport, SnapshotBody } from '../../src/server/peer/transport.js'
import type { MemberRecord } from '../../src/storage/schema.js'
import type { Lifetime, VirtualTime } from './virtual-time.js'

export interface NetworkConditions {
  /** The minimum delay of a message. The actual delay is up to twice as long. */
  delayMs: number
  /**
   * The percentages of messages that are dropped, duplicated, or delayed many times longer than
   * usual.
   */
  lossPercent: number
  repeatPercent: number
  latePercent: number
}

export const perfectNetwork: NetworkConditions = {
  delayMs: 2,
  lossPercent: 0,
  repeatPercent: 0,
  latePercent: 0,
}

/** How long a sender waits for a snapshot to be acknowledged. */
const snapshotTimeoutMs = 5_000
/** How long a member waits for the response to a member list request. */
const requestTimeoutMs = 1_000

/** Messages that are held in transit. Links that are cut later do not affect them. */
export interface HeldMessages {
  readonly messages: readonly Message[]
  /** Delivers the messages in random order and stops holding new ones. */
  release(): void
}

interface Hold {
  matches(message: Message): boolean
  messages: Message[]
}

interface Endpoint {
  readonly id: bigint
  readonly life: Lifetime
  readonly handlers: PeerHandlers
  readonly peers: Set<bigint>
  /** Members that have sent a message but are not yet peers. */
  readonly remotes: Set<bigint>
  isClosed: boolean
}

export class SimulatedNetwork {
  conditions: NetworkConditions = perfectNetwork
  readonly counts = { sent: 0, lost: 0, snapshots: 0 }
  /** Called for every message that a member sends. */
  onSend: (message: Message) => void = () => {}
  readonly #time: VirtualTime
  readonly #random: (limit: number) => number
  readonly #endpoints = new Map<bigint, Endpoint>()
  readonly #cuts = new Set<string>()
  readonly #holds = new Set<Hold>()
  readonly #connectionAgeMs: number
  #healedMs = 0

  constructor(time: VirtualTime, random: (limit: number) => number, connectionAgeMs: number) {
    this.#time = time
    this.#random = random
    this.#connectionAgeMs = connectionAgeMs
  }

  /** Cuts the link from `from` to `to`, in that direction only. */
  cut(from: bigint, to: bigint): void {
    this.#cuts.add(linkName(from, to))
  }

  /** Holds all matching messages from now on, until they are released. */
  hold(matches: (message: Message) => boolean): HeldMessages {
    const hold: Hold = { matches, messages: [] }
    this.#holds.add(hold)
    return { messages: hold.messages, release: () => this.#release(hold) }
  }

  /** Releases all held messages. */
  releaseAll(): void {
    for (const hold of this.#holds) this.#release(hold)
  }

  #release(hold: Hold): void {
    this.#holds.delete(hold)
    for (const message of hold.messages.splice(0)) {
      const bytes = Buffer.from(Message.encode(message).finish())
      this.#time.after(this.#delay(), () => this.#deliver(message.from, message.to, bytes))
    }
  }

  /** Cuts the links from the first group to the second. */
  cutBetween(some: readonly bigint[], others: readonly bigint[]): void {
    for (const one of some) for (const other of others) this.cut(one, other)
  }

  /** Cuts the links between the two groups in both directions. */
  separate(some: readonly bigint[], others: readonly bigint[]): void {
    this.cutBetween(some, others)
    this.cutBetween(others, some)
  }

  heal(): void {
    this.#cuts.clear()
    this.#healedMs = this.#time.now
  }

  /** Returns the transport for one run of a member. */
  attach(id: bigint, life: Lifetime, handlers: PeerHandlers): PeerTransport {
    const local: Endpoint = {
      id,
      life,
      handlers,
      peers: new Set(),
      remotes: new Set(),
      isClosed: false,
    }
    this.#endpoints.set(id, local)
    return {
      addPeer: (peer) => void local.peers.add(peer),
      updatePeer: () => {},
      removePeer: (peer) => void local.peers.delete(peer),
      removeAll: () => local.peers.clear(),
      addRemote: (peer) => void local.remotes.add(peer),
      send: (messages) => {
        for (const message of messages) this.#send(local, message)
      },
      sendSnapshot: (message, database) => void this.#sendSnapshot(local, message, database),
      activeSince: (peer) => this.#activeSince(local, peer),
      serve: () => {},
      pause: () => {},
      resume: () => {},
      close: async () => {
        local.isClosed = true
      },
    }
  }

  /**
   * Fetches the member list from `to`.
   * @throws if the request or the response is lost
   */
  async askMembers(
    local: { id: bigint; life: Lifetime },
    to: bigint,
  ): Promise<readonly MemberRecord[]> {
    await this.#travel(local, { from: local.id, to })
    const target = this.#endpoints.get(to)
    const isReachable = target !== undefined && !isGone(target) && !target.life.isPaused
    const members = isReachable ? target.handlers.members() : undefined
    await this.#travel(local, { from: to, to: local.id })
    if (members === undefined) throw new Error('no response')
    return members
  }

  async #travel({ life }: { life: Lifetime }, link: { from: bigint; to: bigint }): Promise<void> {
    const isLost = this.#withChance(this.conditions.lossPercent) || this.#isCut(link.from, link.to)
    const delayMs = isLost ? requestTimeoutMs : this.#delay()
    await new Promise<void>((resolve) => void life.after(delayMs, resolve))
    if (isLost) throw new Error('timed out')
  }

  #isCut(from: bigint, to: bigint): boolean {
    return this.#cuts.has(linkName(from, to))
  }

  #activeSince(local: Endpoint, peer: bigint): number | undefined {
    const other = this.#endpoints.get(peer)
    if (other === undefined || isGone(other) || other.life.isPaused) return undefined
    if (this.#isCut(local.id, peer) || this.#isCut(peer, local.id)) return undefined
    const sinceMs = Math.max(this.#healedMs, local.life.startedMs, other.life.startedMs)
    return sinceMs - this.#connectionAgeMs
  }

  #send(local: Endpoint, message: Message): void {
    if (isGone(local)) return
    this.onSend(message)
    const { to } = message
    if (!local.peers.has(to) && !local.remotes.has(to)) return
    this.counts.sent++
    if (this.#isCut(local.id, to)) {
      this.counts.lost++
      local.life.after(0, () => local.handlers.reportUnreachable(to))
      return
    }
    const hold = [...this.#holds].find(({ matches }) => matches(message))
    if (hold !== undefined) {
      hold.messages.push(message)
      return
    }
    const bytes = Buffer.from(Message.encode(message).finish())
    // A forwarded proposal is not covered by Raft's deduplication, so a duplicate would be applied
    // twice.
    const mayRepeat = message.type !== MessageType.MsgProp
    const copies = mayRepeat && this.#withChance(this.conditions.repeatPercent) ? 2 : 1
    for (let copy = 0; copy < copies; copy++) {
      if (this.#withChance(this.conditions.lossPercent)) this.counts.lost++
      else this.#time.after(this.#delay(), () => this.#arrive(local.id, to, bytes))
    }
  }

  #arrive(from: bigint, to: bigint, bytes: Buffer): void {
    if (!this.#isCut(from, to)) this.#deliver(from, to, bytes)
  }

  #deliver(from: bigint, to: bigint, bytes: Buffer): void {
    const target = this.#endpoints.get(to)
    if (target === undefined || isGone(target)) return
    const deliver = (): void => {
      if (target.isClosed) return
      if (target.handlers.isRemoved(from)) this.#notifyRemoved(from)
      if (!target.peers.has(from)) target.remotes.add(from)
      target.handlers.step(Message.decode(bytes))
    }
    if (target.life.isPaused) target.life.after(0, deliver)
    else deliver()
  }

  /** Notifies a removed member of its removal, as any peer that knows of it would. */
  #notifyRemoved(id: bigint): void {
    const removed = this.#endpoints.get(id)
    if (removed === undefined || isGone(removed)) return
    removed.life.after(this.#delay(), () => removed.handlers.onRemoved())
  }

  async #sendSnapshot(local: Endpoint, message: Message, database: SnapshotBody): Promise<void> {
    const { to } = message
    this.counts.snapshots++
    const chunks: Buffer[] = []
    for await (const chunk of database.chunks()) chunks.push(Buffer.from(chunk))
    const bytes = Buffer.from(Message.encode(message).finish())
    let isDone = false
    const report = (ok: boolean): void => {
      if (isDone || local.isClosed) return
      isDone = true
      local.handlers.reportSnapshot(to, ok)
    }
    local.life.after(snapshotTimeoutMs, () => report(false))
    this.#time.after(this.#delay(), () => {
      const target = this.#endpoints.get(to)
      const isLost = this.#withChance(this.conditions.lossPercent) || this.#isCut(local.id, to)
      if (target === undefined || isGone(target) || isLost) {
        local.life.after(0, () => report(false))
        return
      }
      this.#receive(target, bytes, chunks).then(
        () => local.life.after(this.#delay(), () => report(true)),
        () => local.life.after(this.#delay(), () => report(false)),
      )
    })
  }

  async #receive(target: Endpoint, bytes: Buffer, chunks: readonly Buffer[]): Promise<void> {
    const message = Message.decode(bytes)
    async function* body(): AsyncGenerator<Buffer> {
      yield* chunks
    }
    await target.handlers.receiveSnapshot(message, body())
    if (isGone(target)) return
    if (!target.peers.has(message.from)) target.remotes.add(message.from)
    target.handlers.step(message)
  }

  #delay(): number {
    const { delayMs, latePercent } = this.conditions
    const delay = delayMs + this.#random(delayMs + 1)
    return this.#withChance(latePercent) ? delay * (5 + this.#random(30)) : delay
  }

  #withChance(percent: number): boolean {
    return percent > 0 && this.#random(100) < percent
  }
}

const isGone = ({ life, isClosed }: Endpoint): boolean => life.hasEnded || isClosed

const linkName = (from: bigint, to: bigint): string => `${from} ${to}`
