// use.ts: what all parts of the page share: where we are, how to go elsewhere, and answers that
// stay on the screen until the next one is there.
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
import { callMethod, isRetryable, retryDelayMs } from './api-client.js'
import type { Route } from './route.js'
import type { RowListState } from './use-listing.js'

export interface AppState {
  readonly sessionInfo: SessionInfo
  readonly route: Route
  /** Changes a part of the address. `isStep`: the button for going back comes to what is now. */
  navigate(changes: Partial<Route>, addsHistoryEntry?: boolean): void
  /** To another cluster or backup; undefined: what the page was started for. */
  openSource(source: string | undefined): void
  /** The newest revision that the page has heard of. */
  readonly revision: number
  /** Undefined: it is still to come. */
  readonly timeline: Timeline | undefined
  /** The rows of the address. */
  readonly rowList: RowListState
  /** The first rows have been here: what takes longer has its turn. */
  readonly isReady: boolean
  /** Of the chosen key. */
  readonly history: QueryState<'history'>
  /** How the members are; a file has none. */
  readonly cluster: QueryState<'cluster'>
  /** What others have just changed. */
  readonly liveUpdate: LiveUpdate | undefined
  /** A line that goes by itself. */
  showToast(paramsJson: string): void
  /** Shows what a change would do; undefined: leaves it. */
  readonly intent: ChangeIntent | undefined
  setIntent(intent: ChangeIntent | undefined): void
  readonly writes: readonly WriteResult[]
  onWritten(result: WriteResult): void
  /** The command of the change that is shown. */
  readonly command: string | undefined
  setCommand(command: string | undefined): void
  /** The value that is being edited, as it was at the beginning, or a new key. */
  readonly editing: ValueDetails | 'new' | undefined
  setEditing(target: ValueDetails | 'new' | undefined): void
}

export const AppContext = createContext<AppState | undefined>(undefined)

export function useApp(): AppState {
  const app = useContext(AppContext)
  if (app === undefined) throw new Error('this stands outside of the screen')
  return app
}

export interface QueryState<Q extends keyof Methods> {
  readonly result: Methods[Q]['result'] | undefined
  /** What the answer is about: the question may be a newer one already. */
  readonly params: Methods[Q]['params'] | undefined
  readonly error: Error | undefined
  /** It takes long enough that a person wonders. */
  readonly isSlow: boolean
}

const slowThresholdMs = 300

const emptyQueryState = { result: undefined, params: undefined, error: undefined, isSlow: false }

/**
 * Asked again whenever `version` changes; undefined: nothing is asked. With `restMs` only once that
 * has been looked at for so long: whoever moves through a list passes many keys.
 */
export function useQuery<Q extends keyof Methods>(
  name: Q,
  params: Methods[Q]['params'] | undefined,
  version?: unknown,
  debounceMs = 0,
): QueryState<Q> {
  const [state, setState] = useState<QueryState<Q>>(emptyQueryState)
  const paramsJson = JSON.stringify(params)
  // Not after the next picture: that would make each answer as much later.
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
            // What stays on the screen is an older answer to this question, and to no other.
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

/** Of an element, whenever it changes. */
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
