// use-listing.ts: the rows of the address: what is asked for and when, and what others change
// there. The rows before stay until the first new ones are here.
import { useCallback, useEffect, useLayoutEffect, useRef, useState } from 'preact/hooks'
import {
  emptyListing,
  indexOfKey,
  isFullyLoaded,
  type Listing,
  markStale,
  nextPageToLoad,
  pageToLoadForKey,
  rowsBetween,
  withChanges,
  withCount,
  withPage,
} from '../model/listing.js'
import type { LiveUpdate, Row, RowPage, RowsParams, SessionInfo } from '../model/protocol.js'
import { callMethod, callStream, isRetryable, retryDelayMs } from './api-client.js'
import type { Route } from './route.js'

interface ListingState {
  /** What the rows are about. */
  readonly id: string
  readonly listing: Listing
  /** Every change up to this one is in the rows. */
  readonly revision: number
  /** Of a search: how many keys it has looked at, and whether it still looks. */
  readonly search: { scannedCount: number; isDone: boolean } | undefined
  readonly error: Error | undefined
}

export interface RowListState extends Omit<ListingState, 'id' | 'revision'> {
  /** False: the first rows are still to come, and what is here is about something else. */
  readonly isLoaded: boolean
  /** Says which rows are looked at, so that they come. */
  setVisibleRange(from: number, to: number): void
  /** Asks once more for what was refused. */
  retry(): void
}

type ListingQuery = Pick<Route, 'in' | 'at' | 'find' | 'isOnlyChanged'>

const queryId = ({ in: prefix, at, find, isOnlyChanged }: ListingQuery): string =>
  JSON.stringify([prefix, at, find, isOnlyChanged])

export function useListing(
  route: Route,
  liveUpdate: LiveUpdate | undefined,
  sessionInfo: SessionInfo,
): RowListState {
  const id = queryId(route)
  const [state, setState] = useState(() => initialState(sessionInfo))
  const loaderRef = useRef<ListingLoader | undefined>(undefined)
  useLayoutEffect(() => {
    // Of what was shown before nobody has followed the changes.
    const existingState = loaderRef.current === undefined ? state : emptyState
    const key = route.key ?? loaderRef.current?.firstVisibleKey(route)
    const loader = new ListingLoader({ ...route, key }, setState, existingState)
    loaderRef.current = loader
    loader.start()
    return () => loader.close()
  }, [id])
  useLayoutEffect(() => loaderRef.current?.goToKey(route.key), [id, route.key])
  useEffect(() => {
    if (liveUpdate !== undefined) loaderRef.current?.applyLiveUpdate(liveUpdate)
  }, [liveUpdate])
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

/** A search tells no revision. */
const pageDefaults = { hasMore: false, revision: 0, skipped: 0, after: undefined }

const emptyFields = { listing: emptyListing, revision: 0, search: undefined, error: undefined }
const emptyState: ListingState = { ...emptyFields, id: '' }

/** The first rows have come with the page. */
function initialState({ prefix, at, rows }: SessionInfo): ListingState {
  if (rows === undefined) return emptyState
  const id = queryId({ in: prefix, at })
  return { ...emptyFields, id, listing: withPage(emptyListing, 0, rows), revision: rows.revision }
}

/** Looking at a list anew after each change of a busy cluster would be all that a page does. */
const minReloadDelayMs = 1000

/** After an answer that took long, the cluster has its peace for so many times as long. */
const reloadBackoffFactor = 5

/** Of one address, until another one is looked at. */
class ListingLoader {
  readonly #query: ListingQuery
  readonly #publish: (state: ListingState) => void
  readonly #abortController = new AbortController()
  #state: ListingState
  #visibleRange = { from: 0, to: 0 }
  /** The key that somebody goes to. */
  #targetKey: string | undefined
  #isLoading = false
  #isCounted = false
  #isReloadScheduled = false
  /** When there may be another look after a change. */
  #nextReloadAtMs = 0
  #retryTimer: ReturnType<typeof setTimeout> | undefined
  /** News that came while rows were on their way, which may be older. */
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
  }

  start(): void {
    const { find } = this.#query
    // The first rows have come with the page: the next ones wait until these are on the screen.
    if (this.#state.listing !== emptyListing) return
    const loading = find === undefined ? this.#loadMissingPages() : this.#search(find)
    loading.catch((error: Error) => {
      if (this.#abortController.signal.aborted) return
      this.#updateState({ error })
      if (isRetryable(error)) setTimeout(() => this.start(), retryDelayMs)
    })
  }

  setVisibleRange(visibleRange: { from: number; to: number }): void {
    this.#visibleRange = visibleRange
    // Nothing was here yet: begin() is at it.
    if (this.#state.listing === emptyListing || this.#query.find !== undefined) return
    // What is here stays when there is no answer, and what is missing is asked for again.
    this.#loadMissingPages().catch((error: Error) => {
      clearTimeout(this.#retryTimer)
      if (isRetryable(error))
        this.#retryTimer = setTimeout(() => this.setVisibleRange(this.#visibleRange), retryDelayMs)
    })
  }

  goToKey(key: string | undefined): void {
    this.#targetKey = key
    const needsPage = key !== undefined && pageToLoadForKey(this.#state.listing, key) !== undefined
    if (needsPage) this.setVisibleRange(this.#visibleRange)
  }

  /** Another moment is about the same keys: what is looked at stays in sight. */
  firstVisibleKey(next: ListingQuery): string | undefined {
    const isSameQuery =
      queryId({ ...next, at: undefined }) === queryId({ ...this.#query, at: undefined })
    return isSameQuery ? rowsBetween(this.#state.listing, this.#visibleRange)[0]?.key : undefined
  }

  applyLiveUpdate(liveUpdate: LiveUpdate): void {
    if (this.#isLoading) this.#updatesDuringLoad.push(liveUpdate)
    if (this.#state.listing === emptyListing) return
    const { in: prefix, at, find } = this.#query
    const { revision, rows = revision > this.#state.revision ? undefined : [] } = liveUpdate
    this.#state = { ...this.#state, revision: Math.max(this.#state.revision, revision) }
    const changedRows = rows?.filter(({ key }) => key.startsWith(prefix))
    if (changedRows?.length === 0) return
    if (changedRows !== undefined && at === undefined) {
      // What a search has found stays found.
      const applicableRows =
        find === undefined ? changedRows : changedRows.filter(({ key }) => this.#hasKey(key))
      this.#updateState({ listing: withChanges(this.#state.listing, applicableRows) })
    } else if (find === undefined && !this.#isReloadScheduled) {
      this.#isReloadScheduled = true
      setTimeout(
        () => {
          this.#isReloadScheduled = false
          this.#updateState({ listing: markStale(this.#state.listing) })
          this.setVisibleRange(this.#visibleRange)
          if (!isFullyLoaded(this.#state.listing)) void this.#loadCount()
        },
        Math.max(minReloadDelayMs, this.#nextReloadAtMs - Date.now()),
      )
    }
  }

  close(): void {
    clearTimeout(this.#retryTimer)
    this.#abortController.abort()
  }

  /** The next one that is missing, and so on. */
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
        const requestedAtMs = Date.now()
        const result =
          isOnlyChanged && at !== undefined
            ? await this.#loadChangedPage(index, { prefix, ...pageBounds, at })
            : await callMethod('rows', { prefix, ...pageBounds, at }, this.#abortController.signal)
        this.#nextReloadAtMs = Date.now() + reloadBackoffFactor * (Date.now() - requestedAtMs)
        const listing = withPage(this.#state.listing, index, result)
        // Whoever goes to a key looks at its row next.
        const from =
          pageBounds.near === undefined ? undefined : indexOfKey(listing, pageBounds.near)
        if (from !== undefined) this.#visibleRange = { from, to: from + 1 }
        const revision = this.#state.revision || result.revision
        this.#updateState({ listing, revision, error: undefined })
        for (const liveUpdate of this.#updatesDuringLoad.splice(0)) {
          if (liveUpdate.revision > result.revision) this.applyLiveUpdate(liveUpdate)
        }
        if (result.hasMore && !this.#isCounted) await this.#loadCount()
      }
    } finally {
      this.#isLoading = false
    }
  }

  /** Of a page in which little has changed, what was found so far is shown. */
  async #loadChangedPage(index: number, params: RowsParams): Promise<RowPage> {
    let result: RowPage = { ...pageDefaults, rows: [] }
    // What is looked at again stays until all of it is there.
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

  /** So that rows far down have their places, too. */
  async #loadCount(): Promise<void> {
    this.#isCounted = true
    const { in: prefix, at, isOnlyChanged } = this.#query
    // Nobody knows how many have changed before all are compared.
    if (isOnlyChanged) return
    // Beside what is there now stands what was there then.
    const moments = new Set([undefined, at])
    const requests = Array.from(moments, (moment) =>
      callMethod('counts', { prefixes: [prefix], at: moment }, this.#abortController.signal),
    )
    // Without it the rows come one page after the other.
    const results = await Promise.all(requests).catch(() => [])
    const count = Math.max(...results.flatMap(({ counts }) => counts))
    if (count > 0) this.#updateState({ listing: withCount(this.#state.listing, count) })
  }

  async #search(text: string): Promise<void> {
    const { in: prefix, at } = this.#query
    let rows: readonly Row[] = []
    for await (const batch of callStream(
      'find',
      { prefix, text, at },
      this.#abortController.signal,
    )) {
      rows = [...rows, ...batch.rows]
      const listing = withPage(emptyListing, 0, { ...pageDefaults, rows: [...rows] })
      const { scannedCount, isDone } = batch
      this.#updateState({ listing, search: { scannedCount, isDone }, error: undefined })
    }
  }

  #hasKey(key: string): boolean {
    return this.#state.listing.pages.some(({ rows }) => rows?.some((row) => row.key === key))
  }

  #updateState(changes: Partial<ListingState>): void {
    if (this.#abortController.signal.aborted) return
    this.#state = { ...this.#state, ...changes }
    this.#publish(this.#state)
  }
}
