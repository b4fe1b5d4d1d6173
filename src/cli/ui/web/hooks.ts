// This module contains what the components of the web UI share: the `AppState` context, and the
// `useQuery` hook for requests to the server. `AppState` holds the route (the view, directory, key
// and revision in the URL), the data loaded for it, and the actions that change it.

import { createContext } from 'preact'
import { useContext, useEffect, useLayoutEffect, useState } from 'preact/hooks'
import type {
  ChangeIntent,
  LiveUpdate,
  Methods,
  SessionInfo,
  Timeline,
  ValueDetails,
  WriteResult,
} from '../model/protocol.js'
import type { Liveness } from '../model/session/liveness.js'
import { callMethod, isRetryable, retryDelayMs } from './api-client.js'
import type { Route } from './route.js'
import type { RowListState } from './use-listing.js'

export interface AppState {
  readonly sessionInfo: SessionInfo
  readonly route: Route
  /**
   * Changes part of the route. If `addsHistoryEntry` is set, the browser's back button returns to
   * the route as it was before the call.
   */
  navigate(changes: Partial<Route>, addsHistoryEntry?: boolean): void
  /** Switches to another cluster or backup, or to the initial source if `source` is undefined. */
  openSource(source: string | undefined): void
  /** The newest revision that the UI has observed. */
  readonly revision: number
  /** The timeline, or undefined until it has loaded. */
  readonly timeline: Timeline | undefined
  /** The rows of the current route. */
  readonly rowList: RowListState
  /** Whether the first rows have been shown, so that slower requests may start. */
  readonly isReady: boolean
  /** The history of the selected key. */
  readonly history: QueryState<'history'>
  /** The health of the members. There is no result if the source is a file. */
  readonly cluster: QueryState<'cluster'>
  /** The health of the cluster's backup. There is no result if the context names none. */
  readonly backup: QueryState<'backup'>
  /** The deleted keys of the directory: all of them in the Deleted view, else the recent ones. */
  readonly deleted: QueryState<'deleted'>
  /** The latest batch of changes from the cluster. */
  readonly liveUpdate: LiveUpdate | undefined
  /** Whether the page follows the cluster, and why not. */
  readonly liveness: Liveness
  /** Shows a message that disappears by itself. */
  showToast(message: string): void
  /** The change that is being previewed, if any. Setting it to undefined closes the preview. */
  readonly intent: ChangeIntent | undefined
  setIntent(intent: ChangeIntent | undefined): void
  /** The writes made in this session, newest first. */
  readonly writes: readonly WriteResult[]
  onWritten(result: WriteResult): void
  setWrites(writes: readonly WriteResult[]): void
  /** The tsctl command that is equivalent to the previewed change. */
  readonly command: string | undefined
  setCommand(command: string | undefined): void
  /** The value that is being edited, as it was when editing began, or 'new' for a new key. */
  readonly editing: ValueDetails | 'new' | undefined
  setEditing(target: ValueDetails | 'new' | undefined): void
}

export const AppContext = createContext<AppState | undefined>(undefined)

export function useApp(): AppState {
  const app = useContext(AppContext)
  if (app === undefined)
    throw new Error('internal error: useApp() was called outside of AppContext')
  return app
}

export interface QueryState<Q extends keyof Methods> {
  readonly result: Methods[Q]['result'] | undefined
  /** The parameters that produced `result`. A request with newer ones may already be in flight. */
  readonly params: Methods[Q]['params'] | undefined
  readonly error: Error | undefined
  /** Whether the request has taken long enough to show a loading indicator. */
  readonly isSlow: boolean
}

const slowThresholdMs = 300

const emptyQueryState = { result: undefined, params: undefined, error: undefined, isSlow: false }

/**
 * Calls the server method `name`, and calls it again whenever `params` or `version` changes.
 * `version` is any value whose change means that the result may be stale. The previous result is
 * returned until the next one arrives, and no call is made while `params` is undefined.
 * `debounceMs` delays the call, so that moving through a list does not send a request for every
 * key.
 */
export function useQuery<Q extends keyof Methods>(
  name: Q,
  params: Methods[Q]['params'] | undefined,
  version?: unknown,
  debounceMs = 0,
): QueryState<Q> {
  const [state, setState] = useState<QueryState<Q>>(emptyQueryState)
  const paramsJson = JSON.stringify(params)
  // Use a layout effect, because a normal effect would delay every request until after the next
  // paint.
  useLayoutEffect(() => {
    if (params === undefined) {
      setState(emptyQueryState)
      return undefined
    }
    const abortController = new AbortController()
    const slowTimer = setTimeout(
      () => setState((previous) => ({ ...previous, isSlow: true })),
      slowThresholdMs,
    )
    let sendTimer: ReturnType<typeof setTimeout>
    const send = (): void => {
      callMethod(name, params, abortController.signal)
        .then(
          (result) => setState({ result, params, error: undefined, isSlow: false }),
          (error: Error) => {
            if (abortController.signal.aborted) return
            // On failure, keep an earlier result only if it was for the same parameters.
            setState((previous) => ({
              ...(isJsonEqual(previous.params, params) ? previous : emptyQueryState),
              error,
              isSlow: false,
            }))
            if (isRetryable(error)) sendTimer = setTimeout(send, retryDelayMs)
          },
        )
        .finally(() => clearTimeout(slowTimer))
    }
    if (debounceMs === 0) send()
    else sendTimer = setTimeout(send, debounceMs)
    return () => {
      abortController.abort()
      clearTimeout(slowTimer)
      clearTimeout(sendTimer)
    }
  }, [name, paramsJson, version])
  return state
}

export const isJsonEqual = (a: unknown, b: unknown): boolean =>
  JSON.stringify(a) === JSON.stringify(b)

/** Returns the width of an element, and renders again whenever it changes. */
export function useWidth(ref: { readonly current: HTMLElement | null }): number {
  const [width, setWidth] = useState(800)
  useEffect(() => {
    const element = ref.current
    if (element === null) return undefined
    const observer = new ResizeObserver(() => setWidth(element.clientWidth))
    observer.observe(element)
    return () => observer.disconnect()
  }, [ref])
  return width
}
