// This module connects a simulated process to a `ModelCluster`. Requests and responses are delayed
// or lost, a request can arrive long after its sender has given up, and the process can be killed
// at any request.

import type { WatchCreate, WatchOptions } from '../../../src/connection/connection.js'
import type { CallOptions } from '../../../src/connection/contracts/calls.js'
import type { MirrorConnection } from '../../../src/data/mirror/mirror.js'
import { ContextError } from '../../../src/platform/abort/context-error.js'
import {
  RangeRequest,
  RangeResponse,
  TxnRequest,
  WatchResponse,
} from '../../../src/protocol/etcd/gen/rpc.js'
import { allAbilities } from '../../support/all-abilities.js'
import type { Machine, SimulatedProcess } from '../backup/process.js'
import { isInRange, type ModelCluster } from './model-cluster.js'

export interface Link {
  readonly machine: Machine
  readonly process: SimulatedProcess
  readonly cluster: ModelCluster
  /** Returns true with a chance of one in `odds`, for as long as the run has faults. */
  isUnlucky(odds: number): boolean
  /** Called when a request is sent. Its result is called if the request creates a revision. */
  onRequest(): () => void
}

export function connectToModel(link: Link): MirrorConnection {
  const { cluster } = link
  const connection = {
    abilities: allAbilities,
    kv: {
      range: (request: RangeRequest, options: CallOptions) =>
        call(link, 'read', () => cluster.range(RangeRequest.create(request)), options),
      txn: (request: TxnRequest, options: CallOptions) =>
        call(link, 'write', () => cluster.txn(TxnRequest.create(request)), options),
    },
    async rangeRaw(request: RangeRequest, options: CallOptions) {
      const read = () => cluster.range(RangeRequest.create(request), 12)
      return Buffer.from(RangeResponse.encode(await call(link, 'read', read, options)).finish())
    },
    maintenance: {
      status: (options: CallOptions) => call(link, 'read', () => readStatus(link), options),
    },
    watch: (create: WatchCreate, options: WatchOptions) => openWatch(link, create, options),
  }
  // The mirror uses only these methods, and only these fields of their results.
  return connection as unknown as MirrorConnection
}

/** A member may lag, and does not read its revision and its applied index at the same moment. */
function readStatus({ cluster, isUnlucky }: Link) {
  const { header, revision, history } = cluster
  const index = revision + history.appliedIndexOffset
  if (isUnlucky(30)) return { header: { ...header, member_id: '2' }, raftAppliedIndex: index - 50 }
  if (isUnlucky(10))
    return { header: { ...header, revision: revision - 5 }, raftAppliedIndex: index }
  return { header, raftAppliedIndex: index - Number(isUnlucky(4)) }
}

async function call<Result>(
  link: Link,
  kind: 'read' | 'write',
  execute: () => Result,
  { signal }: CallOptions,
): Promise<Result> {
  const { machine, process, cluster, isUnlucky } = link
  const throwIfCanceled = (): void => {
    if (signal?.aborted) throw new ContextError('canceled')
  }
  const timeOut = async (): Promise<never> => {
    await process.sleep(machine.random(1500))
    throw new ContextError('deadlineExceeded')
  }
  await process.delay()
  // As a real connection does, a call outlasts a short outage, even if the cluster was restored.
  if (cluster.wall() < cluster.downUntilMs) await process.sleep(600)
  throwIfCanceled()
  if (cluster.wall() < cluster.downUntilMs) return timeOut()
  const onCommit = link.onRequest()
  const send = async (): Promise<Result> => {
    const { revision } = cluster
    const result = execute()
    if (cluster.revision > revision) onCommit()
    return result
  }
  const odds = kind === 'write' ? 40 : 1000
  if (isUnlucky(odds)) {
    machine.time.after(machine.random(8000), () => send().catch(() => {}))
    return timeOut()
  }
  // The connection repeats a request whose response was lost.
  if (isUnlucky(odds)) await send()
  const result = await send()
  if (isUnlucky(odds)) return timeOut()
  await (isUnlucky(odds / 4) ? process.sleep(machine.random(2000)) : process.delay())
  throwIfCanceled()
  return result
}

function openWatch(link: Link, create: WatchCreate, { signal, onInterrupt }: WatchOptions) {
  const { machine, process, cluster } = link
  const { history, disconnectCount } = cluster
  const wasDown = cluster.wall() < cluster.downUntilMs
  const isBroken = () => wasDown || cluster.disconnectCount !== disconnectCount
  let next = Number(create.start_revision ?? cluster.revision + 1)
  let isProgressRequested = false
  let wake = (): void => {}
  const listener = (): void => wake()

  function takeResponse(): WatchResponse | undefined {
    const { header } = cluster
    if (create.filters) next = cluster.revision + 1
    if (next < history.compactRevision) {
      return WatchResponse.create({
        canceled: true,
        compact_revision: `${history.compactRevision}`,
      })
    }
    const revisions = history.revisions.slice(next, next + 1 + machine.random(30))
    next += revisions.length
    const events = revisions
      .flatMap((each) => each.events)
      .filter(({ kv }) => isInRange(kv.key, create))
    if (events.length > 0) return WatchResponse.create({ header, events })
    if (!isProgressRequested || next <= cluster.revision) return undefined
    isProgressRequested = false
    return WatchResponse.create({ header })
  }

  async function waitForWork(): Promise<void> {
    if (next > cluster.revision && !isProgressRequested) {
      await new Promise<void>((resolve) => {
        wake = resolve
      })
    }
    if (isBroken() || create.filters) return
    await process.delay()
    // A slow watch still notices at once that its connection has broken.
    const delayMs = link.isUnlucky(30) ? machine.random(4000) : 0
    const untilMs = Math.max(cluster.wall() + delayMs, cluster.watchesStalledUntilMs)
    while (cluster.wall() < untilMs && !isBroken()) await process.sleep(100)
  }

  return {
    async requestProgress() {
      isProgressRequested = cluster.sendsProgress
      wake()
    },
    async *[Symbol.asyncIterator]() {
      const close = () => cluster.listeners.delete(listener)
      cluster.listeners.add(listener)
      signal?.addEventListener('abort', close)
      process.lifetime.onEnd(close)
      await process.delay()
      if (!isBroken()) yield WatchResponse.create({ created: true })
      while (!isBroken() && !signal?.aborted) {
        const response = takeResponse()
        if (response !== undefined) yield response
        else await waitForWork()
      }
      if (!signal?.aborted) onInterrupt?.(new Error('connection reset'))
    },
  }
}
