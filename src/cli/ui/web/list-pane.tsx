// This module renders the web UI's list pane, which shows the keys of a directory or the results of
// a search. It contains the bars above and below the rows, and the empty states.

import type { JSX } from 'preact'
import { useLayoutEffect, useRef, useState } from 'preact/hooks'
import { formatCount, formatNumber } from '../../../platform/plural.js'
import { escapeInvisible, formatTime } from '../model/format.js'
import { revisionTime } from '../model/history/revision-times.js'
import { formatMoment } from '../model/history/timeline-scale.js'
import { isFullyLoaded, type Listing, loadedRows, rowCount } from '../model/keys/listing.js'
import { callMethod, isRetryable } from './api-client.js'
import { Breadcrumbs, CopyableCommand, ErrorMessage, focusRows, Icon } from './components.js'
import { DeletedKeyList } from './deleted-list.js'
import { useApp } from './hooks.js'
import { toggleDeletedList } from './route.js'
import { RowList } from './row-list.js'
import type { RowListState } from './use-listing.js'

interface ListPaneProps {
  /** Whether the directory tree is open. In a narrow window it is hidden behind a button. */
  isTreeOpen: boolean
  onToggleTree(): void
}

export function ListPane({ isTreeOpen, onToggleTree }: ListPaneProps): JSX.Element {
  const { route, navigate, sessionInfo, editing, setEditing } = useApp()
  return (
    <section class="list" aria-label="Keys">
      <div class="bar">
        <button
          type="button"
          class="quiet square tree-button"
          aria-label="Prefixes"
          aria-expanded={isTreeOpen}
          onClick={onToggleTree}
        >
          <Icon name="open" />
        </button>
        <Breadcrumbs prefix={route.in} />
        <SearchField />
        <button
          type="button"
          title="Deleted keys (x)"
          aria-pressed={route.showsDeleted === true}
          onClick={() => navigate(toggleDeletedList(route), true)}
        >
          Deleted
        </button>
        {sessionInfo.canWrite && route.at === undefined && (
          <button
            type="button"
            title="Create a key (n)"
            disabled={editing !== undefined}
            onClick={() => setEditing('new')}
          >
            New key
          </button>
        )}
      </div>
      {route.showsDeleted ? <DeletedKeyList key={route.in} /> : <KeyList />}
    </section>
  )
}

function KeyList(): JSX.Element {
  const { route, rowList, sessionInfo } = useApp()
  const { listing, search, error, isLoaded, retry } = rowList
  if (
    error !== undefined &&
    sessionInfo.readablePaths?.every((it) => !route.in.startsWith(it.path))
  )
    return (
      <div class="blank">
        <h2>This user may not list {escapeInvisible(route.in) || 'all keys'}</h2>
        <p>The tree has the prefixes and keys that the user may read.</p>
      </div>
    )
  const count = rowCount(listing)
  const isEmpty = isLoaded && count === 0 && search?.isDone !== false
  return (
    <>
      {route.at !== undefined && <ChangesSinceBar at={route.at} />}
      {error !== undefined && (
        <ErrorMessage error={error}>
          {!isRetryable(error) && (
            <button type="button" onClick={retry}>
              Try again
            </button>
          )}
        </ErrorMessage>
      )}
      {search?.warning !== undefined && (
        <p class="notice warning">{escapeInvisible(search.warning)}</p>
      )}
      {error === undefined && (isEmpty ? <EmptyState /> : <RowList />)}
      <div class="tail">
        {!isLoaded && !error && <span class="awaited">Reading…</span>}
        {isLoaded &&
          !error &&
          (search === undefined ? formatRowCount(listing) : formatSearchProgress(count, search))}
        <span class="grow" />
        <AllChangesButton />
      </div>
    </>
  )
}

/** Renders a button that lists all changes since the oldest known revision. */
function AllChangesButton(): JSX.Element | null {
  const { route, navigate, timeline } = useApp()
  if (route.at !== undefined || route.find !== undefined || timeline === undefined) return null
  const { oldest, newest, observations } = timeline
  if (oldest >= newest) return null
  const time = revisionTime(observations, oldest) ?? revisionTime(observations, oldest + 1)
  return (
    <button
      type="button"
      class="quiet"
      title="List the keys that changed since the oldest available revision"
      onClick={() => navigate({ at: String(oldest), key: undefined }, true)}
    >
      changes since {time === undefined ? `revision ${oldest}` : formatTime(time.to, Date.now())}
    </button>
  )
}

const formatRowCount = (listing: Listing): string =>
  `${formatCount(rowCount(listing), 'key')}${listing.hasMore ? ' loaded; scroll for more' : ''}`

const formatSearchProgress = (
  count: number,
  { scannedCount, isDone }: NonNullable<RowListState['search']>,
): string =>
  `${formatCount(count, 'key')} found, ${formatNumber(scannedCount)} searched` +
  (isDone ? '' : ' so far')

/**
 * Renders the bar that summarizes how the directory has changed since the revision or time `at`.
 */
function ChangesSinceBar({ at }: { at: string }): JSX.Element {
  const { route, sessionInfo, navigate, setIntent, rowList, timeline } = useApp()
  const { listing, error } = rowList
  const isLoaded = rowList.isLoaded && error === undefined
  const changedCount = loadedRows(listing).filter(({ mark }) => mark !== undefined).length
  const since = timeline === undefined ? `revision ${at}` : formatMoment(at, timeline, Date.now())
  // The filter and the restore apply to the whole directory, so a search does not offer them.
  const isSearch = route.find !== undefined
  return (
    <div class="bar past">
      <span>
        Since <b>{since}</b>
        {isLoaded && `: ${changedCount === 0 ? 'nothing' : formatNumber(changedCount)} changed`}
        {isLoaded && !isFullyLoaded(listing) && ' among the loaded keys'}
        {isLoaded && isSearch && ' among the matches'}
      </span>
      {!isSearch && (
        <label>
          <input
            type="checkbox"
            checked={route.isOnlyChanged === true}
            onChange={() => navigate({ isOnlyChanged: route.isOnlyChanged ? undefined : true })}
          />
          Changed only
        </label>
      )}
      {sessionInfo.canWrite && !isSearch && changedCount > 0 && (
        <button
          type="button"
          onClick={() => setIntent({ what: 'restore', key: undefined, prefix: route.in, at })}
        >
          Restore…
        </button>
      )}
    </div>
  )
}

/** Renders the search field. Text that starts with `/` is opened if such a path exists. */
function SearchField(): JSX.Element {
  const { route, navigate, showToast } = useApp()
  const field = useRef<HTMLInputElement>(null)
  const { in: prefix, find = '' } = route
  // The field has its own state, because a typed path is not a search and is therefore not stored
  // in `route.find`.
  const [inputText, setInputText] = useState(find)
  // Copy `route.find` into the field in a layout effect. A normal effect runs later, and could
  // overwrite a character typed in the meantime.
  useLayoutEffect(() => setInputText(find), [find, prefix])
  const goToPath = async (path: string): Promise<void> => {
    focusRows()
    const location = await callMethod('locate', { path, at: route.at })
    if (location === undefined) navigate({ find: path })
    else navigate({ in: location.prefix, key: location.key, find: undefined }, true)
  }
  const onKeyDown = (event: KeyboardEvent): void => {
    const { value } = event.currentTarget as HTMLInputElement
    if (event.key === 'Escape' && value === '') field.current?.blur()
    if (event.key !== 'Enter' && event.key !== 'ArrowDown') return
    event.preventDefault()
    if (value.startsWith('/'))
      void goToPath(value).catch((error: Error) => showToast(error.message))
    else focusRows()
  }
  return (
    <label class="search">
      <Icon name="find" />
      <input
        id="find"
        ref={field}
        type="search"
        value={inputText}
        placeholder={
          prefix === '' ? 'Find, or type a /path' : `Find below ${escapeInvisible(prefix)}`
        }
        aria-label="Find keys and values, or go to a path"
        spellcheck={false}
        autocomplete="off"
        onInput={({ currentTarget: { value } }) => {
          setInputText(value)
          if (!value.startsWith('/')) navigate({ find: value === '' ? undefined : value })
        }}
        onKeyDown={onKeyDown}
      />
    </label>
  )
}

function EmptyState(): JSX.Element {
  const { route, sessionInfo, navigate } = useApp()
  const { find, in: prefix, at, isOnlyChanged } = route
  if (find !== undefined) {
    return (
      <div class="blank">
        <h2>No matches for “{escapeInvisible(find)}”</h2>
        <p>
          Searched the keys and values{' '}
          {prefix === '' ? 'of all prefixes' : `below ${escapeInvisible(prefix)}`}.
        </p>
        {prefix !== '' && sessionInfo.readablePaths === undefined && (
          <button type="button" onClick={() => navigate({ in: '' }, true)}>
            Search all keys
          </button>
        )}
      </div>
    )
  }
  if (prefix !== '' || at !== undefined || sessionInfo.kind === 'file') {
    return (
      <div class="blank">
        <h2>No keys here</h2>
        <p>
          {isOnlyChanged
            ? 'Nothing has changed since then.'
            : 'Nothing is stored below this prefix.'}
        </p>
      </div>
    )
  }
  return (
    <div class="blank">
      <h2>No keys yet</h2>
      <p>New keys appear here immediately. To create one:</p>
      <CopyableCommand text={`${sessionInfo.command} put /app/name shop`} />
      <p>To import settings from a file:</p>
      <CopyableCommand text={`${sessionInfo.command} import settings.yaml --to-prefix /app`} />
    </div>
  )
}
