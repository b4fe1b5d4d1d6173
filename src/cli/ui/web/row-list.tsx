// This module renders the web UI's list of keys. Each row has a preview of the value, so that many
// settings can be read without clicking. The list is virtualized: only the visible rows are in the
// DOM.
import type { JSX } from 'preact'
import { useEffect, useLayoutEffect, useRef, useState } from 'preact/hooks'
import { humanSize } from '../../output/text/numbers.js'
import { escapeInvisible, foldCase, parentDirectory, splitKey } from '../model/format.js'
import { formatRevisionAge } from '../model/history/revision-times.js'
import { formatMoment } from '../model/history/timeline-scale.js'
import { indexOfKey, rowCount, rowsBetween } from '../model/keys/listing.js'
import type { Preview, Row, Timeline } from '../model/protocol.js'
import { changeSymbols, runKeyAction } from './components.js'
import { useApp } from './hooks.js'
import type { Route } from './route.js'
import { useShortKeys } from './use-short-keys.js'
import { useVirtualScroll } from './virtual-scroll.js'

const rowHeight = 24

/** The number of extra rows rendered above and below the viewport, for fast scrolling. */
const overscanRows = 10

/**
 * Returns the scroll offset nearest to `top` at which the row at `index` is visible below the
 * column headers.
 */
function scrollTopToReveal(
  index: number,
  { top, height }: { top: number; height: number },
): number {
  const rowTop = index * rowHeight
  return Math.min(rowTop, Math.max(top, rowTop + 2 * rowHeight - height))
}

/** Computes the rows in the viewport, and the index of the selected row if it is loaded. */
function useViewport(container: { readonly current: HTMLElement | null }) {
  const { route, rowList, isReady } = useApp()
  const { listing, search, setVisibleRange, isLoaded } = rowList
  const selectedIndex = route.key === undefined ? undefined : indexOfKey(listing, route.key)
  const height = container.current?.clientHeight ?? innerHeight
  const overscan = isReady ? overscanRows : 0
  const count = rowCount(listing)
  const isGrowing = listing.hasMore || search?.isDone === false
  const scrolling = useVirtualScroll(container, {
    height: count * rowHeight,
    initialTop: () => Math.max(0, (selectedIndex ?? 0) * rowHeight - height / 2),
  })
  const { top, scrollTo } = scrolling
  const first = Math.max(0, Math.floor(top / rowHeight) - overscan)
  const last = Math.min(count, first + Math.ceil(height / rowHeight) + 2 * overscan)
  useEffect(() => setVisibleRange(first, last), [first, last, setVisibleRange])
  const listId = JSON.stringify([route.in, route.find, route.isOnlyChanged])
  const selectionId = JSON.stringify([listId, route.at, route.key])
  const lastScrolled = useRef({ list: '', selection: '' })
  useLayoutEffect(() => {
    if (!isLoaded) return
    // The first list keeps its initial offset, which centers the selected row. A different list
    // starts at the top.
    let targetTop = ['', listId].includes(lastScrolled.current.list) ? top : 0
    lastScrolled.current.list = listId
    // Scroll to the selected row only once, so that the user can scroll away from it.
    if (selectedIndex !== undefined && lastScrolled.current.selection !== selectionId) {
      targetTop = scrollTopToReveal(selectedIndex, {
        top: targetTop,
        height: container.current?.clientHeight ?? height,
      })
      lastScrolled.current.selection = selectionId
    }
    scrollTo(targetTop)
  }, [selectionId, selectedIndex === undefined, isLoaded])
  const rows = rowsBetween(listing, { from: first, to: last })
  const reveal = (index: number): void => scrollTo(scrollTopToReveal(index, { top, height }))
  const pageRows = Math.floor(height / rowHeight) - 2
  return { scrolling, reveal, first, rows, selectedIndex, pageRows, count, isGrowing }
}

/** Selects rows by index. If the target row is not loaded yet, it is selected when it arrives. */
function useRowSelection({ scrolling, reveal, count, isGrowing }: ReturnType<typeof useViewport>) {
  const { route, navigate, rowList } = useApp()
  const { listing, isLoaded, setVisibleRange } = rowList
  const [pendingMove, setPendingMove] = useState<{ index: number; route: Route }>()
  const pendingIndex = pendingMove?.route === route ? pendingMove.index : undefined
  const rowAt = (index: number): Row | undefined => {
    if (!isLoaded || (index >= count && isGrowing)) return undefined
    const rowIndex = Math.max(0, Math.min(count - 1, index))
    return rowsBetween(listing, { from: rowIndex, to: rowIndex + 1 })[0]
  }
  const select = ({ key }: Row): void => navigate({ key }, route.key === undefined)
  const moveTo = (index: number): void => {
    const row = rowAt(index)
    setPendingMove(row === undefined ? { index, route } : undefined)
    if (row === undefined) return
    select(row)
    // Scroll explicitly: if the row was already selected, the route does not change, and the row
    // could stay out of view.
    const rowIndex = indexOfKey(listing, row.key)
    if (rowIndex !== undefined) reveal(rowIndex)
  }
  useLayoutEffect(() => {
    if (pendingIndex === undefined || !isLoaded) return
    // Scroll to the target so that its page is loaded next.
    const rowIndex = Math.max(0, Math.min(pendingIndex, count))
    scrolling.scrollTo(rowIndex * rowHeight)
    setVisibleRange(rowIndex, rowIndex + 1)
    if (rowAt(pendingIndex) !== undefined) moveTo(pendingIndex)
  })
  return { select, moveTo, pendingIndex, cancelMove: () => setPendingMove(undefined) }
}

export function RowList(): JSX.Element {
  const { route, navigate, liveUpdate, timeline } = useApp()
  const container = useRef<HTMLDivElement>(null)
  const viewport = useViewport(container)
  const { scrolling, first, rows, selectedIndex, pageRows, count, isGrowing } = viewport
  const { select, moveTo, pendingIndex, cancelMove } = useRowSelection(viewport)
  // Focus the list on startup and on return from another view, unless something else has the focus.
  useLayoutEffect(() => {
    if (document.activeElement === document.body) container.current?.focus()
  }, [])
  const shorten = useShortKeys('.row .key')
  const labels = shorten(rows.map((row) => row?.key.slice(route.in.length) ?? ''))
  const isPast = route.at !== undefined
  const goToParent = (): void =>
    navigate({ in: parentDirectory(route.in), key: undefined, find: undefined }, true)
  const isJustChanged = ({ key, revision }: Row): boolean =>
    liveUpdate?.rows?.some(
      (changedRow) => changedRow.key === key && changedRow.revision === revision,
    ) === true
  return (
    <div
      class="rows"
      ref={container}
      role="listbox"
      tabIndex={0}
      aria-label="Keys"
      aria-activedescendant={selectedIndex === undefined ? undefined : 'chosen-row'}
      onScroll={scrolling.onScroll}
      onWheel={cancelMove}
      onKeyDown={(event) => {
        const from =
          pendingIndex === undefined || pendingIndex === Infinity
            ? (selectedIndex ?? -1)
            : pendingIndex
        handleListKey(event, { selectedIndex: from, pageRows, moveTo, goToParent })
      }}
    >
      <div class={isPast ? 'heads past' : 'heads'} role="presentation">
        {isPast && <span />}
        <span>Name</span>
        <span>{route.at === undefined ? 'Value' : pastColumnTitle(route.at, timeline)}</span>
        {isPast ? <span>Now</span> : <span class="figure wide">Size</span>}
        {!isPast && <span class="figure">Changed</span>}
      </div>
      <div class="space" role="presentation" style={{ height: `${scrolling.height}px` }}>
        {rows.map(
          (row, index) =>
            row !== undefined && (
              <KeyRow
                key={row.key}
                row={row}
                label={labels[index] ?? ''}
                position={first + index + 1}
                count={isGrowing ? -1 : count}
                top={(first + index) * rowHeight - scrolling.shift}
                isSelected={row.key === route.key}
                isPast={isPast}
                isJustChanged={isJustChanged(row)}
                previousKey={rows[index - 1]?.key}
                lastChangeText={timeline === undefined ? '' : formatLastChange(row, timeline)}
                onSelect={() => select(row)}
              />
            ),
        )}
      </div>
    </div>
  )
}

const pastColumnTitle = (at: string, timeline: Timeline | undefined): string =>
  timeline === undefined ? 'Then' : formatMoment(at, timeline, Date.now())

/**
 * Formats the time of a row's last change, or its revision if the time is unknown. Returns '' if
 * the time is unknown and the change is not newer than the oldest viewable revision.
 */
function formatLastChange({ revision }: Row, { oldest, observations }: Timeline): string {
  const age = formatRevisionAge(observations, revision, Date.now())
  return age ?? (revision > oldest ? `rev ${revision}` : '')
}

interface ListNavigation {
  /** The index of the selected row, or -1 if there is none. */
  readonly selectedIndex: number
  readonly pageRows: number
  moveTo(index: number): void
  goToParent(): void
}

function handleListKey(
  event: KeyboardEvent,
  { selectedIndex, pageRows, moveTo, goToParent }: ListNavigation,
): void {
  // Ignore modified keys: Ctrl+Enter confirms a write, and Alt+Left belongs to the browser.
  if (event.ctrlKey || event.metaKey || event.altKey) return
  const focusValue = (): void => document.querySelector<HTMLElement>('.shown')?.focus()
  runKeyAction(event, {
    ArrowDown: () => moveTo(selectedIndex + 1),
    ArrowUp: () => moveTo(selectedIndex - 1),
    PageDown: () => moveTo(selectedIndex + pageRows),
    PageUp: () => moveTo(selectedIndex - pageRows),
    Home: () => moveTo(0),
    End: () => moveTo(Infinity),
    Enter: focusValue,
    ArrowRight: focusValue,
    ArrowLeft: goToParent,
    Backspace: goToParent,
  })
}

interface KeyRowProps {
  row: Row
  /** The key below the current directory, escaped and shortened. */
  label: string
  /** The 1-based position of the row in the list. */
  position: number
  /** The total number of rows in the list, or -1 if it is unknown. */
  count: number
  top: number
  isSelected: boolean
  isPast: boolean
  isJustChanged: boolean
  /**
   * The key of the previous row. If both keys are in the same directory, this row de-emphasizes the
   * directory part of its key.
   */
  previousKey: string | undefined
  lastChangeText: string
  onSelect(): void
}

function KeyRow({
  row,
  label,
  position,
  count,
  top,
  isSelected,
  isPast,
  isJustChanged,
  previousKey,
  lastChangeText,
  onSelect,
}: KeyRowProps): JSX.Element {
  const { route } = useApp()
  const { key, mark, value, oldValue } = row
  const [folder, name] = splitKey(label)
  const repeatsFolder = previousKey !== undefined && splitKey(previousKey)[0] === splitKey(key)[0]
  const className = [isPast ? 'row past' : 'row', mark ?? '', isJustChanged ? 'new' : ''].join(' ')
  return (
    // biome-ignore lint/a11y/useKeyWithClickEvents: the list handles keyboard events.
    // biome-ignore lint/a11y/useFocusableInteractive: the list uses aria-activedescendant.
    <div
      class={className}
      role="option"
      id={isSelected ? 'chosen-row' : undefined}
      aria-selected={isSelected}
      aria-posinset={position}
      aria-setsize={count}
      title={escapeInvisible(key)}
      style={{ top: `${top}px` }}
      onClick={onSelect}
    >
      {isPast && (
        <span class="mark" title={mark}>
          {mark && changeSymbols[mark]}
        </span>
      )}
      <span class="key">
        {folder !== '' && (
          <span class={`folder${repeatsFolder ? ' again' : ''}${folder.length > 4 ? ' long' : ''}`}>
            <bdi>{highlightMatch(folder, route.find)}</bdi>
          </span>
        )}
        <span class="base">{highlightMatch(name || '(no name)', route.find)}</span>
      </span>
      {isPast && <ValuePreview value={oldValue} placeholder="did not exist" />}
      {isPast ? (
        <span class="now">
          <ValuePreview value={mark && value} placeholder={mark ? 'deleted' : 'unchanged'} />
        </span>
      ) : (
        <ValuePreview value={value ?? oldValue} placeholder="deleted" find={route.find} />
      )}
      {!isPast && <span class="figure wide">{humanSize(row.size)}</span>}
      {!isPast && (
        <span class="figure">
          {mark === 'deleted' ? <span class="bad">deleted</span> : lastChangeText}
        </span>
      )}
    </div>
  )
}

function ValuePreview({
  value,
  placeholder,
  find,
}: {
  value: Preview | undefined
  placeholder: string
  find?: string | undefined
}): JSX.Element {
  if (value === undefined) return <span class="value note">{placeholder}</span>
  const { text, isDescription } = value
  return (
    <span class={isDescription ? 'value note' : 'value'}>
      {highlightMatch(escapeInvisible(text), isDescription ? undefined : find)}
    </span>
  )
}

/** Keeps every offset, by leaving out the letters that fold to several, such as `ß`. */
const foldInPlace = (text: string): string =>
  text.replace(/./gsu, (it) => (foldCase(it).length === it.length ? foldCase(it) : it))

/** Highlights the first occurrence of the search text `find`. */
function highlightMatch(text: string, find: string | undefined): JSX.Element | string {
  const matchStart = find ? foldInPlace(text).indexOf(foldInPlace(find)) : -1
  if (find === undefined || matchStart < 0) return text
  const matchEnd = matchStart + find.length
  // Shorten the text before a distant match, which would otherwise be out of view.
  const leadingText =
    matchStart > 24 ? `…${text.slice(matchStart - 16, matchStart)}` : text.slice(0, matchStart)
  return (
    <>
      {leadingText}
      <mark>{text.slice(matchStart, matchEnd)}</mark>
      {text.slice(matchEnd)}
    </>
  )
}
