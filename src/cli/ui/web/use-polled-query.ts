// The `usePolledQuery` hook repeats a query whose result changes without a live update.
import { useEffect, useState } from 'preact/hooks'
import type { Methods } from '../model/protocol.js'
import { resultFor } from './current-result.js'
import { type QueryState, useQuery } from './hooks.js'

/** Polls while the tab is visible. A slow response is awaited before the next request. */
export function usePolledQuery<Q extends keyof Methods>(
  name: Q,
  params: Methods[Q]['params'] | undefined,
  intervalMs: number,
  version = '',
): QueryState<Q> {
  const [pollCount, setPollCount] = useState(0)
  const query = useQuery(name, params, `${pollCount} ${version}`)
  const { result, error } = query
  useEffect(() => {
    if (result === undefined && error === undefined) return undefined
    const timer = setInterval(() => {
      if (document.hidden) return
      clearInterval(timer)
      setPollCount((count) => count + 1)
    }, intervalMs)
    return () => clearInterval(timer)
  }, [result, error])
  return query
}

const ttlIntervalMs = 2000

/** Polls the seconds that a lease has left. A countdown would not notice its renewals. */
export function useRemainingTtl(lease: string | undefined): number | undefined {
  const params = lease === undefined ? undefined : { lease }
  return resultFor(usePolledQuery('ttl', params, ttlIntervalMs), params)?.seconds
}
