// The `useQuery` hook is the path by which every pane of the web UI gets a result and keeps it
// current.
import { useLayoutEffect, useRef, useState } from 'preact/hooks'
import { isAffected } from '../model/keys/affected.js'
import type { LiveUpdate, Methods } from '../model/protocol.js'
import { RepeatedQuery } from '../model/session/repeated-query.js'
import { callMethod, isRetryable } from './api-client.js'

export interface QueryState<Q extends keyof Methods> {
  /** The result for the current parameters. It is undefined after a failure. */
  readonly result: Methods[Q]['result'] | undefined
  readonly error: Error | undefined
  /** Whether `result` is a response, which may itself be undefined. */
  readonly isLoaded: boolean
  /** The last response for any parameters. It outlasts an outage, but not a refusal. */
  readonly last: Pick<Methods[Q], 'params' | 'result'> | undefined
  /** Whether the first request has taken long enough to show a loading indicator. */
  readonly isSlow: boolean
  /** Repeats the request without delay. */
  reload(): void
}

interface QueryOptions {
  /** A value whose change causes a reload. */
  version?: unknown
  /** The interval of reloads while the tab is visible, for a result that no live update covers. */
  pollMs?: number | undefined
  /** Delays the first request, so that moving through a list does not send one for each key. */
  debounceMs?: number
}

/** These receive every live update, whereas a render may skip one. */
export const liveListeners = new Set<(update: LiveUpdate) => void>()

const slowThresholdMs = 300

const clock = {
  now: () => performance.now(),
  after(delayMs: number, callback: () => void) {
    const timer = setTimeout(callback, delayMs)
    return { cancel: () => clearTimeout(timer) }
  },
}

/** Only a change of `params` aborts a request, and none is sent while they are undefined. */
export function useQuery<Q extends keyof Methods>(
  method: Q,
  params: Methods[Q]['params'] | undefined,
  { version, pollMs, debounceMs }: QueryOptions = {},
): QueryState<Q> {
  const id = JSON.stringify(params)
  const [state, setState] = useState<Partial<Omit<QueryState<Q>, 'reload'>> & { id?: string }>({})
  const query = useRef<RepeatedQuery<Methods[Q]['result']>>(undefined)
  // This effect precedes the next one, so that a new query is not reloaded at once.
  useLayoutEffect(() => query.current?.reload(), [version])
  // A normal effect would delay every request until after the next paint.
  useLayoutEffect(() => {
    setState(({ last }) => ({ last: params && last }))
    if (params === undefined) return undefined
    const markSlow = (): void => setState((previous) => ({ ...previous, id, isSlow: true }))
    const slowTimer = setTimeout(markSlow, slowThresholdMs)
    const repeated = new RepeatedQuery<Methods[Q]['result']>(
      {
        clock,
        isRetryable,
        send: (signal) => callMethod(method, params, signal),
        isAffected: (update, result) => isAffected({ method, params }, result, update),
        onOutcome({ result, error }) {
          clearTimeout(slowTimer)
          if (error === undefined)
            setState({ id, result, isLoaded: true, last: { params, result } })
          else setState(({ last }) => ({ id, error, last: isRetryable(error) ? last : undefined }))
        },
      },
      debounceMs,
    )
    query.current = repeated
    const observe = (update: LiveUpdate): void => repeated.observe(update)
    liveListeners.add(observe)
    const pollTimer = pollMs && setInterval(() => document.hidden || repeated.poll(), pollMs)
    return () => {
      query.current = undefined
      liveListeners.delete(observe)
      clearTimeout(slowTimer)
      clearInterval(pollTimer)
      repeated.close()
    }
  }, [method, id])
  const {
    result,
    error,
    isLoaded = false,
    isSlow = false,
  }: typeof state = state.id === id ? state : {}
  const last = params && state.last
  return { result, error, isLoaded, isSlow, last, reload: () => query.current?.reload() }
}
