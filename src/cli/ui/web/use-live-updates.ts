// These hooks connect the web UI to the changes and to the health of its cluster.
import { useEffect, useState } from 'preact/hooks'
import type { LiveUpdate, Outage, SessionInfo } from '../model/protocol.js'
import { contradictsHealth } from '../model/session/liveness.js'
import { retryDelayMs } from '../model/session/repeated-query.js'
import { callStream } from './api-client.js'
import type { AppState } from './hooks.js'
import { liveListeners, useQuery } from './use-query.js'

/** Subscribes to live updates while the page is open, and reconnects if the stream ends. */
export function useLiveUpdates(
  sessionInfo: SessionInfo,
): Pick<AppState, 'revision' | 'liveUpdate'> & { outage: Outage | undefined } {
  const [liveUpdate, setLiveUpdate] = useState<LiveUpdate>()
  const [outage, setOutage] = useState<Outage | undefined>({
    cause: 'connecting',
    sinceMs: Date.now(),
  })
  useEffect(() => {
    const abortController = new AbortController()
    const subscribe = async (): Promise<void> => {
      while (!abortController.signal.aborted) {
        let isFirst = true
        try {
          for await (const update of callStream('live', {}, abortController.signal)) {
            // Changes made while the stream was disconnected are unknown. An update without `rows`
            // makes the components reload their data.
            const hasMissedChanges =
              isFirst &&
              (update.revision > sessionInfo.revision || update.restoreCount !== undefined)
            if (isFirst || update.rows?.length !== 0) {
              const changes = hasMissedChanges ? { ...update, rows: undefined } : update
              for (const listener of liveListeners) listener(changes)
              setLiveUpdate(changes)
            }
            setOutage(update.outage)
            isFirst = false
          }
        } catch {
          // A stream that fails is handled like one that ends.
        }
        const endedAtMs = Date.now()
        setOutage((previous) => ({
          cause: 'disconnected',
          sinceMs: previous?.sinceMs ?? endedAtMs,
        }))
        await new Promise((resolve) => setTimeout(resolve, retryDelayMs))
      }
    }
    if (sessionInfo.kind === 'cluster') void subscribe()
    return () => abortController.abort()
  }, [sessionInfo])
  const initialRevision = liveUpdate?.restoreCount === undefined ? sessionInfo.revision : 0
  return { revision: Math.max(initialRevision, liveUpdate?.revision ?? 0), liveUpdate, outage }
}

export const healthPollIntervalMs = 5000

/** Polls the cluster's health, because the failure of a member produces no live update. */
export function useClusterHealth(
  isWanted: boolean,
  outage: Outage | undefined,
): Pick<AppState, 'cluster' | 'backup'> {
  const params = isWanted ? {} : undefined
  const polling = { pollMs: healthPollIntervalMs, version: outage?.cause }
  const cluster = useQuery('cluster', params, polling)
  const backup = useQuery('backup', params, polling)
  const isOutdated = cluster.result !== undefined && contradictsHealth(outage, cluster.result)
  return { cluster: isOutdated ? { ...cluster, result: undefined } : cluster, backup }
}
