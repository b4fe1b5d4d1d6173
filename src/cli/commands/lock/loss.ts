// This module decides when the job of `lock` must be terminated. If renewals fail, that is before
// the lease expires, so that the job is gone when another client gets the lock. With a TTL of 10 s:
//
//   time after the last successful renewal was sent
//    7.5 s   SIGTERM
//    9.5 s   SIGKILL
//   10 s     the server may expire the lease
import type { TimedSession } from '../../../connection/concurrency/session.js'
import type { Clock, Timer } from '../../../platform/time/clock.js'
import { defaultGraceMs } from '../../runtime/process/supervisor.js'

export interface LockLoss extends Disposable {
  /** Resolves when the lock is lost or about to be, with the time that the job has to exit. */
  readonly detected: Promise<{ graceMs: number }>
  readonly isDetected: boolean
}

/** The time that SIGKILL has to take effect. */
const killMarginMs = 500

/** A short TTL shortens both times, so that most of it is left for retrying a renewal. */
const shareOfTtlMax = 1 / 4

export function watchForLoss(
  session: Pick<TimedSession, 'lost' | 'ttlMs' | 'expiresAtMs'>,
  clock: Clock,
): LockLoss {
  const scale = Math.min(1, (session.ttlMs * shareOfTtlMax) / (defaultGraceMs + killMarginMs))
  let isDetected = false
  let timer: Timer | undefined
  const detected = new Promise<{ graceMs: number }>((resolve) => {
    const terminate = (graceMs: number): void => {
      isDetected = true
      resolve({ graceMs })
    }
    const check = (): void => {
      const untilKillMs = session.expiresAtMs - killMarginMs * scale - clock.now()
      const untilTermMs = untilKillMs - defaultGraceMs * scale
      // If the lease was revoked, or has expired while this process was suspended, it is too late
      // to precede the next holder. The job then gets the usual time to clean up.
      if (session.lost.aborted) terminate(defaultGraceMs)
      else if (untilTermMs <= 0) terminate(Math.max(0, untilKillMs))
      else timer = clock.after(untilTermMs, check)
    }
    session.lost.addEventListener('abort', check, { once: true })
    check()
  })
  return {
    detected,
    get isDetected() {
      return isDetected || session.lost.aborted
    },
    [Symbol.dispose]: () => timer?.cancel(),
  }
}
