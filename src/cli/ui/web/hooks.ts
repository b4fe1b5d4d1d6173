// This module contains the `AppState` context, which the components of the web UI share. It holds
// the route (the view, directory, key and revision in the URL), the data loaded for it, and the
// actions that change it.

import { createContext } from 'preact'
import { type Dispatch, type StateUpdater, useContext, useEffect, useState } from 'preact/hooks'
import type { WriteState } from '../model/editing/write-message.js'
import { directoryOfKey } from '../model/format.js'
import type {
  ChangeIntent,
  LiveUpdate,
  SessionInfo,
  Timeline,
  ValueDetails,
  WriteResult,
} from '../model/protocol.js'
import type { Liveness } from '../model/session/liveness.js'
import type { Route } from './route.js'
import type { RowListState } from './use-listing.js'
import type { QueryState } from './use-query.js'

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
  /** Whether Space measures the copy of the database that this page has downloaded. */
  readonly usesCopy: boolean
  setUsesCopy(usesCopy: boolean): void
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
  setWrites: Dispatch<StateUpdater<readonly WriteResult[]>>
  /** A write continues if the user closes its editor or preview. */
  readonly writeState: WriteState
  setWriteState: Dispatch<StateUpdater<WriteState>>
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

/** Returns a function that opens a key in the Keys view. */
export function useOpenKey(): (key: string) => void {
  const { navigate, sessionInfo } = useApp()
  return (key) => {
    const directory = directoryOfKey(key, sessionInfo.readablePaths)
    navigate({ view: 'keys', in: directory, key, find: undefined }, true)
  }
}

/** Returns the size of an element, and renders again whenever it changes. */
export function useSize(ref: { readonly current: HTMLElement | null }) {
  const [size, setSize] = useState({ width: 800, height: 0 })
  useEffect(() => {
    const element = ref.current
    if (element === null) return undefined
    const observer = new ResizeObserver(() =>
      setSize({ width: element.clientWidth, height: element.clientHeight }),
    )
    observer.observe(element)
    return () => observer.disconnect()
  }, [ref])
  return size
}
