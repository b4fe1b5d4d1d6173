// The `useListing` hook loads the rows (keys with value previews) for the web UI's current route.
// It decides which pages to request and when, and applies live updates to them. The previous rows
// stay visible until the first new ones arrive.
import { useCallback, useLayoutEffect, useRef, useState } from 'preact/hooks'
import {
  emptyListing,
  indexOfKey,
  isFullyLoaded,
  type Listing,
  loadedRows,
  markStale,
  nextPageToLoad,
  pageToLoadForKey,
  rowsBetween,
  withChangedMatches,
  withChanges,
  withCount,
  withPage,
} from '../model/keys/listing.js'
import type {
  LiveUpdate,
  Row,
  RowPage,
  RowsParams,
  SearchBatch,
  SessionInfo,
} from '../model/protocol.js'
import { reloadDelayMs, retryDelayMs } from '../model/session/repeated-query.js'
import { callMethod, callStream, isRetryable } from './api-client.js'
import type { Route } from './route.js'
import { liveListeners } from './use-query.js'

interface ListingState {
  /** The identity of the query that the rows belong to. */
  readonly id: string
  readonly listing: Listing
  /** The progress of a search: how many keys it has scanned, and whether it has finished. */
  readonly search: Omit<SearchBatch, 'rows'> | undefined
  readonly error: Error | undefined
}

/** The rows of the current route, with their loading state. */
export interface RowListState extends Omit<ListingState, 'id'> {
  /**
   * Whether the rows belong to the current route. If false, they are left over from the previous
   * route.
   */
  readonly isLoaded: boolean
  /** Reports which rows are visible, so that they are loaded. */
  setVisibleRange(from: number, to: number): void
  /** Retries a load that failed. */
  retry(): void
}

type ListingQuery = Pick<Route, 'in' | 'at' | 'find' | 'isOnlyChanged'>

const queryId = ({ in: prefix, at, find, isOnlyChanged }: ListingQuery): string =>
  JSON.stringify([prefix, at, find, isOnlyChanged])

export function useListing(route: Route, sessionInfo: SessionInfo): RowListState {
  const id = queryId(route)
  const [state, setState] = useState(() => initialState(sessionInfo))
  const loaderRef = useRef<ListingLoader | undefined>(undefined)
  useLayoutEffect(() => {
    // Only the first loader reuses the existing rows, which came with the server's `start`
    // response. Later loaders start empty, because rows that were shown earlier may have missed
    // live updates.
    const existingState = loaderRef.current === undefined ? state : emptyState
    const key = route.key ?? loaderRef.current?.firstVisibleKey(route)
    const loader = new ListingLoader({ ...route, key }, setState, existingState)
    loaderRef.current = loader
    loader.start()
    return () => loader.close()
  }, [id])
  useLayoutEffect(() => loaderRef.current?.goToKey(route.key), [id, route.key])
  const setVisibleRange = useCallback((from: number, to: number): void => {
    loaderRef.current?.setVisibleRange({ from, to })
  }, [])
  return {
    ...state,
    isLoaded: state.id === id,
    setVisibleRange,
    retry: () => loaderRef.current?.start(),
  }
}

/** The defaults for a page built from search results, which have no revision. */
const pageDefaults = { hasMore: false, revision: 0, skipped: 0, after: undefined }

const searchListing = (rows: Row[]): Listing => withPage(emptyListing, 0, { ...pageDefaults, rows })

const emptyFields = { listing: emptyListing, search: undefined, error: undefined }
const emptyState: ListingState = { ...emptyFields, id: '' }

/** Builds the initial state from the rows that arrived with the `start` response. */
function initialState({ prefix, at, rows }: SessionInfo): ListingState {
  if (rows === undefined) return emptyState
  const id = queryId({ in: prefix, at })
  return { ...emptyFields, id, listing: withPage(emptyListing, 0, rows) }
}

/** Loads the rows of one query. It is replaced when the query changes. */
class ListingLoader {
  readonly #query: ListingQuery
  readonly #publish: (state: ListingState) => void
  readonly #abortController = new AbortController()
  #state: ListingState
  #visibleRange = { from: 0, to: 0 }
  /** The key that the user has navigated to, whose page is loaded first. */
  #targetKey: string | undefined
  #isLoading = false
  #isCounted = false
  #isReloadScheduled = false
  /** The earliest time at which a change may trigger the next reload. */
  #nextReloadAtMs = 0
  #retryTimer: ReturnType<typeof setTimeout> | undefined
  /**
   * The live updates that arrived during a request. They are applied again after the response has
   * arrived, because the response may predate them.
   */
  #updatesDuringLoad: LiveUpdate[] = []

  constructor(
    query: ListingQuery & Pick<Route, 'key'>,
    publish: (state: ListingState) => void,
    existingState: ListingState,
  ) {
    this.#query = query
    this.#targetKey = query.key
    this.#publish = publish
    const id = queryId(query)
    this.#state = existingState.id === id ? existingState : { ...emptyFields, id }
    liveListeners.add(this.#applyLiveUpdate)
  }

  start(): void {
    const { find } = this.#query
    // If there are rows already, they came with the server's `start` response. `setVisibleRange()`
    // loads further pages once those rows are rendered.
    if (this.#state.listing !== emptyListing && find === undefined) return
    const loading = find === undefined ? this.#loadMissingPages() : this.#search(find)
    loading.catch((error: Error) => {
      if (this.#abortController.signal.aborted) return
      this.#updateState({ error })
      if (isRetryable(error)) setTimeout(() => this.start(), retryDelayMs)
    })
  }

  setVisibleRange(visibleRange: { from: number; to: number }): void {
    this.#visibleRange = visibleRange
    // If no rows are loaded yet, `start()` is still loading them.
    if (this.#state.listing === emptyListing || this.#query.find !== undefined) return
    // After an outage, keep the loaded rows and retry the missing pages. A refusal withdraws them.
    this.#loadMissingPages().catch((error: Error) => {
      clearTimeout(this.#retryTimer)
      if (isRetryable(error))
        this.#retryTimer = setTimeout(() => this.setVisibleRange(this.#visibleRange), retryDelayMs)
      else this.#updateState({ listing: emptyListing, error })
    })
  }

  goToKey(key: string | undefined): void {
    this.#targetKey = key
    const needsPage = key !== undefined && pageToLoadForKey(this.#state.listing, key) !== undefined
    if (needsPage) this.setVisibleRange(this.#visibleRange)
  }

  /**
   * Returns the first visible key if `next` differs from this query only in `at` (the revision
   * shown), so that the next loader can keep the same keys in view.
   */
  firstVisibleKey(next: ListingQuery): string | undefined {
    const isSameQuery =
      queryId({ ...next, at: undefined }) === queryId({ ...this.#query, at: undefined })
    return isSameQuery ? rowsBetween(this.#state.listing, this.#visibleRange)[0]?.key : undefined
  }

  readonly #applyLiveUpdate = (liveUpdate: LiveUpdate): void => {
    if (this.#isLoading) this.#updatesDuringLoad.push(liveUpdate)
    const { in: prefix, at, find } = this.#query
    const { listing: shown, error } = this.#state
    if (shown === emptyListing || (this.#isLoading && find !== undefined)) {
      // An update without rows also follows a change of permissions.
      if (error !== undefined && liveUpdate.rows === undefined) this.start()
      return
    }
    const changedRows = liveUpdate.rows?.filter(({ key }) => key.startsWith(prefix))
    if (changedRows?.length === 0) return
    if (changedRows !== undefined && at === undefined) {
      const listing =
        find === undefined
          ? withChanges(this.#state.listing, changedRows)
          : searchListing(withChangedMatches(loadedRows(this.#state.listing), changedRows))
      this.#updateState({ listing })
      // Only another search shows which keys match now.
      if (find === undefined) return
    }
    if (!this.#isReloadScheduled) {
      this.#isReloadScheduled = true
      setTimeout(
        () => {
          this.#isReloadScheduled = false
          if (find !== undefined) return this.start()
          this.#updateState({ listing: markStale(this.#state.listing) })
          this.setVisibleRange(this.#visibleRange)
          if (!isFullyLoaded(this.#state.listing)) void this.#loadCount()
        },
        Math.max(reloadDelayMs(0), this.#nextReloadAtMs - performance.now()),
      )
    }
  }

  close(): void {
    liveListeners.delete(this.#applyLiveUpdate)
    clearTimeout(this.#retryTimer)
    this.#abortController.abort()
  }

  /** Loads missing pages one after another until none is needed. */
  async #loadMissingPages(): Promise<void> {
    if (this.#isLoading) return
    const { in: prefix, at, isOnlyChanged } = this.#query
    this.#isLoading = true
    this.#updatesDuringLoad = []
    try {
      for (;;) {
        const request = this.#nextPageRequest()
        if (request === undefined || this.#abortController.signal.aborted) return
        const { index, ...pageBounds } = request
        const requestedAtMs = performance.now()
        const result =
          isOnlyChanged && at !== undefined
            ? await this.#loadChangedPage(index, { prefix, ...pageBounds, at })
            : await callMethod('rows', { prefix, ...pageBounds, at }, this.#abortController.signal)
        this.#delayNextReload(requestedAtMs)
        const listing = withPage(this.#state.listing, index, result)
        // The row of the target key is about to be scrolled into view, so treat it as visible
        // already. Otherwise the next iteration would load the page at the old position.
        const from =
          pageBounds.near === undefined ? undefined : indexOfKey(listing, pageBounds.near)
        if (from !== undefined) this.#visibleRange = { from, to: from + 1 }
        this.#updateState({ listing, error: undefined })
        for (const liveUpdate of this.#updatesDuringLoad.splice(0)) {
          if (liveUpdate.rows === undefined || liveUpdate.revision > result.revision)
            this.#applyLiveUpdate(liveUpdate)
        }
        if (result.hasMore && !this.#isCounted) await this.#loadCount()
      }
    } finally {
      this.#isLoading = false
    }
  }

  /**
   * Loads a page of changed keys. That can be slow if few keys changed, so partial results are
   * shown.
   */
  async #loadChangedPage(index: number, params: RowsParams): Promise<RowPage> {
    let result: RowPage = { ...pageDefaults, rows: [] }
    // When a page is reloaded, its old rows stay until the new result is complete.
    const isNew = this.#state.listing.pages[index]?.rows === undefined
    for await (const batch of callStream('changes', params, this.#abortController.signal)) {
      result = batch
      if (this.#abortController.signal.aborted) break
      if (!isNew) continue
      const listing = withPage(this.#state.listing, index, batch)
      const search = { scannedCount: batch.scannedCount, isDone: false }
      this.#publish({ ...this.#state, listing, search })
    }
    return result
  }

  #nextPageRequest() {
    const { listing } = this.#state
    const targetPage =
      this.#targetKey === undefined ? undefined : pageToLoadForKey(listing, this.#targetKey)
    this.#targetKey = undefined
    return targetPage ?? nextPageToLoad(listing, this.#visibleRange)
  }

  /** Loads the total key count, so that rows that are not loaded yet have positions too. */
  async #loadCount(): Promise<void> {
    this.#isCounted = true
    const { in: prefix, at, isOnlyChanged } = this.#query
    // Do not count if only changed keys are listed, because their number is unknown until all keys
    // have been compared.
    if (isOnlyChanged) return
    // A comparison lists both current and past keys, so count both and use the larger number.
    const moments = new Set([undefined, at])
    const requests = Array.from(moments, (moment) =>
      callMethod('counts', { prefixes: [prefix], at: moment }, this.#abortController.signal),
    )
    // If counting fails, the list still works, but grows one page at a time.
    const results = await Promise.all(requests).catch(() => [])
    const count = Math.max(...results.flatMap(({ counts }) => counts))
    if (count > 0) this.#updateState({ listing: withCount(this.#state.listing, count) })
  }

  async #search(text: string): Promise<void> {
    if (this.#isLoading) return
    const { in: prefix, at } = this.#query
    const { signal } = this.#abortController
    // When a search is repeated, its old rows stay until the new result is complete.
    const isNew = this.#state.listing === emptyListing
    const requestedAtMs = performance.now()
    let rows: Row[] = []
    this.#isLoading = true
    this.#updatesDuringLoad = []
    try {
      for await (const batch of callStream('find', { prefix, text, at }, signal)) {
        rows = [...rows, ...batch.rows]
        const { rows: _, ...search } = batch
        if (isNew || search.isDone)
          this.#updateState({ listing: searchListing(rows), search, error: undefined })
      }
    } finally {
      this.#isLoading = false
    }
    this.#delayNextReload(requestedAtMs)
    for (const liveUpdate of this.#updatesDuringLoad.splice(0)) this.#applyLiveUpdate(liveUpdate)
  }

  #delayNextReload(requestedAtMs: number): void {
    const nowMs = performance.now()
    this.#nextReloadAtMs = nowMs + reloadDelayMs(nowMs - requestedAtMs)
  }

  #updateState(changes: Partial<ListingState>): void {
    if (this.#abortController.signal.aborted) return
    this.#state = { ...this.#state, ...changes }
    this.#publish(this.#state)
  }
}
