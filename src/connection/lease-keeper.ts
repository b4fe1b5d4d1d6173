// lease-keeper.ts: keeps one lease alive: a request at once, then one every third of the TTL, over
// as many streams as it takes. One that is not answered in time is made again at another member, if
// there is one. The lease counts as lost when an answer has no TTL left, or when the last renewal
// was asked for a whole TTL ago: the server may have let it expire, whatever the reason.
//
//     asked, TTL 60        20 s later      20 s later: connection gone, tried again
//     |--------------------|---------------|----------- … 60 s after the last one answered: lost
import { LeaseKeepAliveRequest, LeaseKeepAliveResponse } from '../protocol/etcd/gen/rpc.js'
import { EtcdError, etcdErrorCode } from '../protocol/etcd/rpc-errors.js'
import { RpcError, Status } from '../protocol/grpc/status.js'
import type { CallOptions, Calls } from './calls.js'
import type { KeepAliveOptions } from './connection.js'
import { LeaseLife, type Moment, momentOf } from './lease-life.js'
import { pause } from './retry.js'

const keepAlivePath = '/etcdserverpb.Lease/LeaseKeepAlive'

/** Between the beginnings of streams that break. */
const pauseMs = 500

/** How long a member may take to renew a lease: this, or a third of a TTL that is short. */
const patienceMsMax = 2000

/** The first answer is waited for this long when --dial-timeout sets no bound. */
const firstAnswerMsDefault = 5000

type KeeperOptions = Omit<KeepAliveOptions, 'once' | 'deadlineMs'> & { dialTimeoutMs: number }

/** Yields every renewal; ends when the lease is lost or the signal is aborted. */
export async function* keptAlive(
  calls: Calls,
  leaseId: string,
  { signal, dialTimeoutMs, ttlSeconds, life: given }: KeeperOptions,
): AsyncGenerator<LeaseKeepAliveResponse, void, undefined> {
  const { clock } = calls
  const unknownMs = dialTimeoutMs > 0 ? dialTimeoutMs + 1000 : firstAnswerMsDefault
  let ttlMs = ttlSeconds === undefined ? unknownMs : ttlSeconds * 1000
  const life = given ?? new LeaseLife(clock, ttlMs)
  const ended = AbortSignal.any([life.signal, calls.signal(signal)])
  try {
    while (!life.isOver && !ended.aborted) {
      const begunAt = clock.now()
      try {
        const options = { signal: ended, patienceMs: patienceMs(ttlMs) }
        for await (const { answer, askedAt } of renewals(calls, leaseId, options)) {
          ttlMs = Number(answer.TTL) * 1000
          if (ttlMs <= 0) return
          life.renew(ttlMs, askedAt)
          if (life.isOver) return
          yield answer
        }
      } catch (error) {
        if (ended.aborted) return
        // Whatever it is may pass before the lease does: no leader, no server, no valid token.
        if (!(error instanceof RpcError)) throw error
        if (etcdErrorCode(error.details) !== undefined) calls.switchAddress()
        await calls.renewToken(error).catch(() => false)
      }
      const restMs = begunAt + pauseMs - clock.now()
      if (restMs > 0) await pause({ clock }, restMs, { signal: ended }).catch(() => {})
    }
  } finally {
    life.end()
  }
}

const patienceMs = (ttlMs: number): number => Math.min(ttlMs / 3, patienceMsMax)

/** One renewal. Throws EtcdError leaseNotFound when there is no such lease. */
export async function renewedOnce(
  calls: Calls,
  leaseId: string,
  { signal, deadlineMs }: Pick<CallOptions, 'signal' | 'deadlineMs'>,
): Promise<LeaseKeepAliveResponse> {
  const { clock } = calls
  const deadline = deadlineMs === undefined ? undefined : clock.now() + deadlineMs
  const patience = patienceMs(deadlineMs ?? Number.POSITIVE_INFINITY)
  /** What the server said last says more than that the time is over. */
  let said: RpcError | undefined
  for (;;) {
    const left = deadline === undefined ? undefined : deadline - clock.now()
    if (said !== undefined && left !== undefined && left <= 0) throw calls.named(said, { signal })
    try {
      const options = { signal, deadlineMs: left, patienceMs: patience }
      for await (const { answer } of renewals(calls, leaseId, options)) {
        if (Number(answer.TTL) <= 0) throw new EtcdError('leaseNotFound')
        return answer
      }
    } catch (error) {
      if (!(error instanceof RpcError)) throw error
      const isPassing = error.code === Status.unavailable || error.code === Status.internal
      const isOver = error.code === Status.deadlineExceeded && said !== undefined
      if (isOver) throw calls.named(said, { signal })
      if (!isPassing && !(await calls.renewToken(error))) throw calls.named(error, { signal })
      if (etcdErrorCode(error.details) !== undefined) said = error
    }
    await pause(calls, pauseMs, { deadline, signal: calls.signal(signal) })
  }
}

interface RenewalOptions extends Pick<CallOptions, 'signal' | 'deadlineMs'> {
  /** How long each answer may take. */
  patienceMs: number
}

interface Renewal {
  answer: LeaseKeepAliveResponse
  askedAt: Moment
}

/** The answers of one stream, a request before each. */
async function* renewals(
  calls: Calls,
  leaseId: string,
  { patienceMs: patience, ...options }: RenewalOptions,
): AsyncGenerator<Renewal, void, undefined> {
  const { clock } = calls
  const stream = calls.stream(keepAlivePath, { ...options, needsLeader: true })
  const answers = stream[Symbol.asyncIterator]()
  // One for all pauses: signals that are put together are remembered for as long as their sources.
  const ended = calls.signal(options.signal)
  const request = LeaseKeepAliveRequest.encode({ ID: leaseId }).finish()
  try {
    for (;;) {
      const askedAt = momentOf(clock)
      // Not awaited: it resolves when there is room, and a failure shows in the iteration.
      stream.write(request).catch(() => {})
      const limit = clock.after(patience, () => stream.giveUp())
      const { done, value } = await answers.next().finally(() => limit.cancel())
      if (done) return
      const answer = LeaseKeepAliveResponse.decode(value)
      yield { answer, askedAt }
      // A slow consumer costs nothing: what it took is part of the wait.
      const nextAt = askedAt.now + (Number(answer.TTL) * 1000) / 3
      await pause(calls, nextAt - clock.now(), { signal: ended })
    }
  } finally {
    stream.cancel()
  }
}
