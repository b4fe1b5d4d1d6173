// The `useLiveQuery` hook is a `useQuery` that follows the cluster's changes. Every change leads to
// a reload, but a slow request is repeated less often, and a running one is never canceled.
import { useEffect, useMemo, useState } from 'preact/hooks'
import type { LiveUpdate, Methods } from '../model/protocol.js'
import { type QueryState, useApp, useQuery } from './hooks.js'

/** A reload waits this many times as long as the previous request took. */
const reloadBackoffFactor = 5

/** The limit of that wait, because a request that spans an outage takes as long as the outage. */
const maxReloadDelayMs = 10_000

/**
 * `isAffected` returns whether an update makes the result stale. Its `result` is undefined while a
 * request is running, because the response may or may not include the update.
 */
export function useLiveQuery<Q extends keyof Methods>(
  name: Q,
  params: Methods[Q]['params'] | undefined,
  isAffected: (update: LiveUpdate, result: Methods[Q]['result'] | undefined) => boolean,
): QueryState<Q> {
  const { liveUpdate } = useApp()
  const [reloadCount, setReloadCount] = useState(0)
  const query = useQuery(name, params, reloadCount)
  const request = useMemo(
    () => ({ startMs: performance.now(), previous: query, includedUpdate: liveUpdate }),
    [JSON.stringify(params), reloadCount],
  )
  const isSettled =
    query.result !== request.previous.result || query.error !== request.previous.error
  const durationMs = useMemo(() => performance.now() - request.startMs, [request, isSettled])
  const [staleRequest, setStaleRequest] = useState<typeof request>()
  useEffect(() => {
    if (liveUpdate === undefined || liveUpdate === request.includedUpdate) return
    if (isAffected(liveUpdate, isSettled ? query.result : undefined)) setStaleRequest(request)
  }, [liveUpdate])
  const needsReload = params !== undefined && isSettled && staleRequest === request
  useEffect(() => {
    if (!needsReload) return undefined
    const reload = (): void => setReloadCount((count) => count + 1)
    const timer = setTimeout(reload, Math.min(maxReloadDelayMs, reloadBackoffFactor * durationMs))
    return () => clearTimeout(timer)
  }, [needsReload])
  return query
}
