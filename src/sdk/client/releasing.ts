// This module releases what a client holds in etcd, such as the lease of a lock. A resource stays
// in `ClientLink.releases` until etcd has confirmed its release, so that a release that failed or
// is still in progress is completed by `close()`.
import { ConnectionError } from '../../connection/errors.js'
import { systemClock } from '../../platform/time/clock.js'
import { pause } from '../../platform/time/pause.js'
import { isTransient } from './errors.js'
import type { ClientLink, Release } from './link.js'

/** The delay between attempts while etcd is unreachable. */
const retryDelayMs = 500

/**
 * Returns a function that runs `release`. Concurrent calls share one attempt, a call after a
 * failure tries again, and a call after a success does nothing. After `close()`, it throws unless
 * `close()` has released the resource.
 */
export function createReleaser(
  link: ClientLink,
  label: string,
  release: Release,
): () => Promise<void> {
  let attempt: Promise<void> | undefined
  const run = async (): Promise<void> => {
    if (link.closeSignal.aborted) {
      if (await link.wasCompletedByClose(release)) return
      const message = `${label}: this client is closed; the lease remains until its TTL expires`
      throw new ConnectionError(message, { code: 'closed' })
    }
    link.releases.add(release)
    await link.call(label, {}, release)
    link.releases.delete(release)
  }
  return () => {
    attempt ??= run().catch((error: unknown) => {
      attempt = undefined
      throw error
    })
    return attempt
  }
}

/**
 * Returns the function for the end of an `await using` block. It does nothing after `close()`, so
 * that a shutdown does not make every open block throw.
 */
export const createDisposer =
  (link: ClientLink, release: () => Promise<void>) => async (): Promise<void> => {
    if (!link.closeSignal.aborted) await release()
  }

/**
 * Releases a resource that the program never received, without making the caller wait. It continues
 * through an outage, because etcd restarts the TTL of every lease afterwards.
 */
export async function releaseInBackground(
  link: ClientLink,
  release: () => Promise<void>,
): Promise<void> {
  for (;;) {
    try {
      return await release()
    } catch (error) {
      if (!isTransient(error)) return
    }
    await pause({ clock: systemClock }, retryDelayMs, { signal: link.closeSignal }).catch(() => {})
  }
}

/**
 * Releases a lost lock, because a program need not do that, and the client would keep it until
 * `close()`. While its key may exist, the lock waits in `ClientLink.lostLocks` instead: releasing
 * it would admit the next holder before the work has stopped.
 */
export async function releaseIfKeyIsGone(
  link: ClientLink,
  release: () => Promise<void>,
  key: Buffer,
): Promise<void> {
  link.lostLocks.delete(release)
  try {
    const { count } = await link.call('check a lost lock', {}, ({ kv }, options) =>
      kv.range({ key, count_only: true }, options),
    )
    if (count === '0') return await release()
  } catch {
    // The check is repeated when the next lock is acquired.
  }
  link.lostLocks.set(release, key)
}
