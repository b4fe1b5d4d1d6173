// `SimulatedMember` runs the real server, without its client listener, on a simulated disk, clock
// and network. It can crash at any time and restarts from what survived on its disk.

import type { Log } from '../../src/platform/log.js'
import type { Random } from '../../src/platform/random.js'
import type { Entry, HardState } from '../../src/protocol/etcd/gen/raft.js'
import { createTokenProvider } from '../../src/server/auth-tokens.js'
import { resolveServerConfig, type ServerConfig } from '../../src/server/config.js'
import { Member } from '../../src/server/member.js'
import type { JoinResult } from '../../src/server/membership/join.js'
import { describeEntry } from '../../src/server/raft/describe.js'
import type { MemoryStorage } from '../../src/server/raft/storage.js'
import {
  createEmptyState,
  type RecoveredMember,
  readMember,
} from '../../src/server/recovery/recover.js'
import type { ServiceDeps } from '../../src/server/rpc/service-deps.js'
import { openDataDir } from '../../src/storage/data-dir.js'
import { CorruptionError } from '../../src/storage/errors.js'
import { describeHardState } from '../server/raft/describe.js'
import { FakeFiles } from '../support/disks/fake-files.js'
import { corruptRecord, findLastRecord, type RecordLocation } from './damage.js'
import type { SimulatedNetwork } from './network.js'
import { withOverrides } from './replace.js'
import { clockOf, Lifetime, type VirtualTime } from './virtual-time.js'

type RandomNumber = (limit: number) => number

/** The simulated environment and the settings of a member. */
export interface MemberEnvironment {
  time: VirtualTime
  network: SimulatedNetwork
  random: RandomNumber
  note(line: () => string): void
  /** Called when a member fails for a reason that no injected fault explains. */
  onFailure(member: SimulatedMember, error: Error): void
  /** Replaces parts of a member's recovered state, so that mutation tests can inject bugs. */
  bend(recovered: RecoveredMember): void
  /**
   * The number of entries retained for lagging followers. A small number causes many snapshot
   * transfers.
   */
  snapshotCatchupEntries: number
  preVote: boolean
  /** The number of entries between two checkpoints. */
  snapshotCount: number
  /** The size at which a WAL segment is full. */
  segmentBytes: number
  /** Additional server configuration. */
  config?: Partial<ServerConfig>
}

/** The state of one run of a member, from a start to a crash. */
export interface RunningMember {
  readonly life: Lifetime
  readonly member: Member
  readonly service: ServiceDeps
  readonly log: MemoryStorage
  readonly snapshotIndex: number
  /**
   * The index that the state included at startup. After an interrupted checkpoint it may be ahead
   * of the snapshot.
   */
  readonly consistentIndex: number
  /** While this is above the applied index, a snapshot is replacing the state. */
  installing: number
}

export class SimulatedMember {
  readonly name: string
  readonly url: string
  files: FakeFiles
  /** The minimum duration of a sync. The actual duration is up to twice as long. */
  syncMs = 1
  /** If true, the member crashes during its next sync. */
  crashesInSync = false
  running: RunningMember | undefined
  /** The member ID, once it is known. */
  id: bigint | undefined
  /** True once the member has exited for good, because it was removed or its disk is broken. */
  isGone = false
  /** True if the member's log was corrupted while it was down. */
  isDamaged = false
  /**
   * The time at which the member lost its disk. It then starts with its original flags and no data.
   */
  lostDiskMs: number | undefined
  readonly counts = { rolls: 0, waitsForRoom: 0, repairs: 0 }
  readonly #environment: MemberEnvironment
  readonly #config: ServerConfig
  readonly #joined: JoinResult | undefined
  #life: Lifetime | undefined
  #isStopping = false

  /**
   * `initialCluster` lists all members of a new cluster. `joined` is set if the member joins an
   * existing one.
   */
  constructor(
    identity: { name: string; url: string; initialCluster: string },
    environment: MemberEnvironment,
    joined?: JoinResult,
  ) {
    this.name = identity.name
    this.url = identity.url
    this.#environment = environment
    this.#joined = joined
    this.id = joined?.memberId
    this.files = new FakeFiles({ random: environment.random })
    this.#config = resolveServerConfig({
      name: identity.name,
      dataDir: '/data',
      initialAdvertisePeerUrls: [identity.url],
      listenPeerUrls: [identity.url],
      initialCluster: identity.initialCluster,
      initialClusterState: joined === undefined ? 'new' : 'existing',
      heartbeatIntervalMs: 50,
      electionTimeoutMs: 500,
      snapshotCatchupEntries: environment.snapshotCatchupEntries,
      preVote: environment.preVote,
      snapshotCount: environment.snapshotCount,
      ...environment.config,
    })
  }

  /** Whether the member was added to an existing cluster. */
  get hasJoined(): boolean {
    return this.#joined !== undefined
  }

  /** Whether the member must be replaced. */
  get isBroken(): boolean {
    return this.isDamaged || this.lostDiskMs !== undefined
  }

  get isDown(): boolean {
    return this.#life === undefined
  }

  /** Starts the member asynchronously. It is running once it has recovered from its disk. */
  start(): void {
    if (this.#life !== undefined || this.isGone) return
    const life = new Lifetime(this.#environment.time, this.#environment.random)
    this.#life = life
    this.#note(() => 'starts')
    this.#start(life).catch((error: Error) => this.#onError(life, error))
  }

  /** Stops the member instantly. The disk loses some or all unsynced data. */
  crash(): void {
    const life = this.#life
    if (life === undefined) return
    this.#note(() => 'crashes')
    this.crashesInSync = false
    this.#end(life)
    this.files.crash()
  }

  /** Stops the member gracefully: it transfers leadership and writes a checkpoint. */
  stop(): void {
    const { running } = this
    const life = this.#life
    if (running === undefined || life === undefined || this.#isStopping) return
    this.#note(() => 'stops')
    this.#isStopping = true
    running.member.close().then(
      () => this.#end(life),
      (error: Error) => this.#onError(life, error),
    )
  }

  /** Crashes the member and corrupts its log, which goes undetected until the next start. */
  damage(): void {
    this.crash()
    findLastRecord(this.files)
      .then(async (location) => {
        if (location === undefined) return
        this.#note(() => `has a bad disk: ${location.file} at ${location.start}`)
        this.isDamaged = true
        await this.spoil(location)
      })
      .catch((error: Error) => this.#environment.onFailure(this, error))
  }

  /** Crashes the member and gives it an empty disk. */
  loseDisk(): void {
    this.crash()
    this.#note(() => 'loses its disk')
    this.lostDiskMs = this.#environment.time.now
    this.files = new FakeFiles({ random: this.#environment.random })
  }

  async spoil(location: RecordLocation): Promise<void> {
    await corruptRecord(this.files, location)
  }

  pause(forMs: number): void {
    this.#note(() => `pauses for ${forMs} ms`)
    this.#life?.pause(forMs)
  }

  resume(): void {
    this.#life?.resume()
  }

  #end(life: Lifetime): void {
    if (this.#life !== life) return
    this.#life = undefined
    this.running = undefined
    this.#isStopping = false
    life.end()
  }

  async #start(life: Lifetime): Promise<void> {
    const { time, network, bend } = this.#environment
    const clock = clockOf(life, time)
    const log = this.#logger()
    this.files.onSync = () => {
      const delayMs = this.syncMs + this.#environment.random(this.syncMs + 1)
      if (this.crashesInSync) life.after(Math.floor(delayMs / 2), () => this.crash())
      return new Promise((resolve) => void life.after(delayMs, resolve))
    }
    const { files } = this
    const platform = { files, clock, random: seededBytes(this.#environment.random), log }
    const tokens = await createTokenProvider(this.#config, platform)
    const deps = { ...platform, tokens }
    const newState = (clusterId: bigint) => createEmptyState(this.#config, clusterId, deps)
    const owner = { identity: this.name, isAlive: async () => false }
    const dataDir = await openDataDir('/data', { files, log, owner })
    const join = async () => this.#joined
    const { write, ...planned } = await readMember(this.#config, dataDir, newState, {
      log,
      join,
      segmentBytes: this.#environment.segmentBytes,
    })
    const recovered = { ...planned, wal: await write() }
    if (this.isDamaged) throw new Error('a corrupted log was accepted as valid')
    this.id = recovered.memberId
    bend(recovered)
    const running = this.#instrumentWal(life, recovered)
    const member = new Member(this.#config, recovered, platform, {
      createTransport: (handlers) => network.attach(recovered.memberId, life, handlers),
      peerRequestOptions: { tls: refuseToDial },
      fetchMembers: ({ id }) => network.askMembers({ id: recovered.memberId, life }, id),
    })
    this.running = Object.assign(running, { member, service: member.service })
    // `failed` resolves with the error, and never rejects.
    void member.failed.then((error) => this.#onError(life, error))
    member.start([this.url])
    this.#note(() => `runs, snapshot ${recovered.snapshotIndex}, log ${recovered.log.lastIndex()}`)
  }

  /**
   * Wraps the WAL to trace saves and to detect when a snapshot from the leader starts to replace
   * the state.
   */
  #instrumentWal(
    life: Lifetime,
    recovered: RecoveredMember,
  ): Omit<RunningMember, 'member' | 'service'> {
    const { wal, log, snapshotIndex } = recovered
    const consistentIndex = recovered.consistent.index
    const running = { life, log, snapshotIndex, consistentIndex, installing: 0 }
    recovered.wal = withOverrides(wal, {
      save: (hardState, entries, sync) => {
        this.#note(() => `saves ${describeSave(hardState, entries)}`)
        return wal.save(hardState, entries, sync)
      },
      saveSnapshot: (snapshot) => {
        running.installing = Math.max(running.installing, snapshot.index)
        this.#note(() => `saves snapshot ${snapshot.term}/${snapshot.index}`)
        return wal.saveSnapshot(snapshot)
      },
    })
    return running
  }

  #onError(life: Lifetime, error: Error): void {
    if (life.hasEnded) return
    this.#note(() => `fails: ${error.message}`)
    const isRemoved = /permanently removed/.test(error.message)
    const isBroken = this.isDamaged && error instanceof CorruptionError
    const isRefused =
      this.lostDiskMs !== undefined && /already been bootstrapped/.test(error.message)
    if (isRemoved || isBroken || isRefused) this.isGone = true
    else if (this.files.hasPower && !this.#isShortOfSpace(error)) {
      this.#environment.onFailure(this, error)
    }
    this.#end(life)
    this.files.crash()
  }

  /**
   * A member with a full disk must keep running, but may fail to start or to write its final
   * checkpoint.
   */
  #isShortOfSpace(error: Error): boolean {
    const mayFail = this.running === undefined || this.#isStopping
    const causes = [error, error.cause] as (NodeJS.ErrnoException | undefined)[]
    return mayFail && causes.some((each) => each?.code === 'ENOSPC')
  }

  #note(line: () => string): void {
    this.#environment.note(() => `${this.name} ${line()}`)
  }

  #logger(): Log {
    const line = (text: string, fields: unknown): void => {
      const name = countedLines[text]
      if (name !== undefined) this.counts[name]++
      if (process.env.SIM_LOG !== undefined) this.#note(() => `  ${text} ${asText(fields)}`)
    }
    return { debug: line, info: line, warn: line, error: line }
  }
}

/** Throws immediately, so that the simulation never depends on sockets. */
function refuseToDial(): never {
  throw new Error('members of a simulation reach each other by messages only')
}

/** Events that can be counted only through the member's log messages. */
const countedLines: Readonly<Record<string, 'rolls' | 'waitsForRoom' | 'repairs'>> = {
  'created a new WAL segment': 'rolls',
  'no space left for the WAL; waiting for free space': 'waitsForRoom',
  'repairing WAL: the last write is incomplete': 'repairs',
}

const asText = (fields: unknown): string =>
  JSON.stringify(fields, (_, value) => (typeof value === 'bigint' ? String(value) : value))

function describeSave(hardState: HardState | undefined, entries: readonly Entry[]): string {
  const state = hardState === undefined ? '' : describeHardState(hardState)
  return [state, ...entries.map(describeEntry)].join(' ')
}

function seededBytes(random: RandomNumber): Random {
  return {
    below: random,
    bytes: (count) => Buffer.from(Array.from({ length: count }, () => random(256))),
  }
}
