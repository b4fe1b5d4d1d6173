// rows.tsx: keys with their values, so that eighty settings are read without a click. Only the rows
// in sight are on the page, however many there are.
import type { JSX } from 'preact'
import { useEffect, useLayoutEffect, useRef, useState } from 'preact/hooks'
import { countOf, indexOf, rowsBetween } from '../model/listing.js'
import type { Mark, Preview, Row, Timeline } from '../model/protocol.js'
import { timeOf } from '../model/readings.js'
import { momentText } from '../model/scale.js'
import { above, agoText, parts, size, visible } from '../model/shown.js'
import type { Address } from './address.js'
import { useScrolling } from './scrolling.js'
import { useScreen } from './use.js'

const rowHeight = 24

/** Rows above and below those in sight, for whoever scrolls fast. */
const spareRows = 10

/** Where a list has to be so that a row is in sight, below the heads. */
function topWith(index: number, { top, height }: { top: number; height: number }): number {
  const start = index * rowHeight
  return Math.min(start, Math.max(top, start + 2 * rowHeight - height))
}

/** The rows in sight, and the chosen one if it is among those that are here. */
function useSight(box: { readonly current: HTMLElement | null }) {
  const { address, listed, isReady } = useScreen()
  const { listing, search, look, isHere } = listed
  const chosen = address.key === undefined ? undefined : indexOf(listing, address.key)
  const height = box.current?.clientHeight ?? innerHeight
  const spare = isReady ? spareRows : 0
  const count = countOf(listing)
  const isGrowing = listing.hasMore || search?.isDone === false
  const scrolling = useScrolling(box, {
    height: count * rowHeight,
    first: () => Math.max(0, (chosen ?? 0) * rowHeight - height / 2),
  })
  const { top, scrollTo } = scrolling
  const first = Math.max(0, Math.floor(top / rowHeight) - spare)
  const last = Math.min(count, first + Math.ceil(height / rowHeight) + 2 * spare)
  useEffect(() => look(first, last), [first, last, look])
  const list = JSON.stringify([address.in, address.find, address.isOnlyChanged])
  const place = JSON.stringify([list, address.at, address.key])
  const shown = useRef({ list: '', place: '' })
  useLayoutEffect(() => {
    if (!isHere) return
    // It begins where its row is in the middle.
    let wanted = ['', list].includes(shown.current.list) ? top : 0
    shown.current.list = list
    // What is chosen comes into sight once: whoever scrolls on is not brought back.
    if (chosen !== undefined && shown.current.place !== place) {
      wanted = topWith(chosen, { top: wanted, height: box.current?.clientHeight ?? height })
      shown.current.place = place
    }
    scrollTo(wanted)
  }, [place, chosen === undefined, isHere])
  const rows = rowsBetween(listing, { from: first, to: last })
  const reveal = (index: number): void => scrollTo(topWith(index, { top, height }))
  const pageRows = Math.floor(height / rowHeight) - 2
  return { scrolling, reveal, first, rows, chosen, pageRows, count, isGrowing }
}

/** Chooses rows by their place. Whoever is faster than the rows gets there once they have come. */
function useMoves({ scrolling, reveal, count, isGrowing }: ReturnType<typeof useSight>) {
  const { address, go, listed } = useScreen()
  const { listing, isHere, look } = listed
  const [waiting, wait] = useState<{ index: number; address: Address }>()
  const wanted = waiting?.address === address ? waiting.index : undefined
  const rowAt = (index: number): Row | undefined => {
    if (!isHere || (index >= count && isGrowing)) return undefined
    const at = Math.max(0, Math.min(count - 1, index))
    return rowsBetween(listing, { from: at, to: at + 1 })[0]
  }
  const choose = ({ key }: Row): void =>
    go({ key, from: undefined, to: undefined }, address.key === undefined)
  const moveTo = (index: number): void => {
    const row = rowAt(index)
    wait(row === undefined ? { index, address } : undefined)
    if (row === undefined) return
    choose(row)
    // It may have been chosen before, and out of sight since.
    const at = indexOf(listing, row.key)
    if (at !== undefined) reveal(at)
  }
  useLayoutEffect(() => {
    if (wanted === undefined || !isHere) return
    // What is looked at comes next.
    const at = Math.max(0, Math.min(wanted, count))
    scrolling.scrollTo(at * rowHeight)
    look(at, at + 1)
    if (rowAt(wanted) !== undefined) moveTo(wanted)
  })
  return { choose, moveTo, wanted, stay: () => wait(undefined) }
}

export function Rows(): JSX.Element {
  const { address, go, news, timeline } = useScreen()
  const box = useRef<HTMLDivElement>(null)
  const sight = useSight(box)
  const { scrolling, first, rows, chosen, pageRows, count, isGrowing } = sight
  const { choose, moveTo, wanted, stay } = useMoves(sight)
  // Focus has a place from the beginning on, and after a look at another view.
  useLayoutEffect(() => {
    if (document.activeElement === document.body) box.current?.focus()
  }, [])
  const isPast = address.at !== undefined
  const up = (): void => go({ in: above(address.in), key: undefined, find: undefined }, true)
  const isNew = ({ key, revision }: Row): boolean =>
    news?.rows?.some((one) => one.key === key && one.revision === revision) === true
  return (
    <div
      class="rows"
      ref={box}
      role="listbox"
      tabIndex={0}
      aria-label="Keys"
      aria-activedescendant={chosen === undefined ? undefined : 'chosen-row'}
      onScroll={scrolling.follow}
      onWheel={stay}
      onKeyDown={(event) => {
        const from = wanted === undefined || wanted === Infinity ? (chosen ?? -1) : wanted
        onKey(event, { from, pageRows, moveTo, up })
      }}
    >
      <div class={isPast ? 'heads past' : 'heads'} role="presentation">
        {isPast && <span />}
        <span>Name</span>
        <span>{address.at === undefined ? 'Value' : thenText(address.at, timeline)}</span>
        {isPast ? <span>Now</span> : <span class="figure wide">Size</span>}
        {!isPast && <span class="figure">Changed</span>}
      </div>
      <div class="space" role="presentation" style={{ height: `${scrolling.height}px` }}>
        {rows.map(
          (row, at) =>
            row !== undefined && (
              <RowLine
                key={row.key}
                row={row}
                place={first + at + 1}
                count={isGrowing ? -1 : count}
                top={(first + at) * rowHeight - scrolling.shift}
                isChosen={row.key === address.key}
                isPast={isPast}
                isNew={isNew(row)}
                before={rows[at - 1]?.key}
                changed={timeline === undefined ? '' : changedText(row, timeline)}
                onChoose={() => choose(row)}
              />
            ),
        )}
      </div>
    </div>
  )
}

const thenText = (at: string, timeline: Timeline | undefined): string =>
  timeline === undefined ? 'Then' : momentText(at, timeline, Date.now())

/** When it was; where nobody knows, the revision. What is older than the history says nothing. */
function changedText({ revision }: Row, { oldest, readings }: Timeline): string {
  const time = timeOf(readings, revision)
  if (time !== undefined) return agoText(time.to, Date.now())
  return revision > oldest ? String(revision) : ''
}

interface Moving {
  /** The index of the chosen row; -1: there is none. */
  readonly from: number
  readonly pageRows: number
  moveTo(index: number): void
  up(): void
}

function onKey(event: KeyboardEvent, { from, pageRows, moveTo, up }: Moving): void {
  // Ctrl Enter writes, and Alt ← is the browser's.
  if (event.ctrlKey || event.metaKey || event.altKey) return
  const intoValue = (): void => document.querySelector<HTMLElement>('.shown')?.focus()
  const actions: Readonly<Record<string, () => void>> = {
    ArrowDown: () => moveTo(from + 1),
    ArrowUp: () => moveTo(from - 1),
    PageDown: () => moveTo(from + pageRows),
    PageUp: () => moveTo(from - pageRows),
    Home: () => moveTo(0),
    End: () => moveTo(Infinity),
    Enter: intoValue,
    ArrowRight: intoValue,
    ArrowLeft: up,
    Backspace: up,
  }
  const action = Object.hasOwn(actions, event.key) ? actions[event.key] : undefined
  if (action === undefined) return
  event.preventDefault()
  event.stopPropagation()
  action()
}

interface LineParts {
  row: Row
  /** From 1, among `count`; -1: nobody knows how many. */
  place: number
  count: number
  top: number
  isChosen: boolean
  isPast: boolean
  isNew: boolean
  /** The key above, whose folder need not be read again. */
  before: string | undefined
  changed: string
  onChoose(): void
}

const signs: Readonly<Record<Mark, string>> = { added: '+', changed: '~', deleted: '−' }

function RowLine({
  row,
  place,
  count,
  top,
  isChosen,
  isPast,
  isNew,
  before,
  changed,
  onChoose,
}: LineParts): JSX.Element {
  const { address } = useScreen()
  const { key, mark, value, was } = row
  const [folder] = parts(key.slice(address.in.length))
  const name = key.slice(address.in.length + folder.length)
  const isAgain = before !== undefined && parts(before.slice(address.in.length))[0] === folder
  const kind = [isPast ? 'row past' : 'row', mark ?? '', isNew ? 'new' : ''].join(' ')
  return (
    // biome-ignore lint/a11y/useKeyWithClickEvents: the list has the keys.
    // biome-ignore lint/a11y/useFocusableInteractive: the list has the focus, and names its row.
    <div
      class={kind}
      role="option"
      id={isChosen ? 'chosen-row' : undefined}
      aria-selected={isChosen}
      aria-posinset={place}
      aria-setsize={count}
      title={visible(key)}
      style={{ top: `${top}px` }}
      onClick={onChoose}
    >
      {isPast && (
        <span class="mark" title={mark}>
          {mark && signs[mark]}
        </span>
      )}
      <span class="key">
        {folder !== '' && (
          <span class={`folder${isAgain ? ' again' : ''}${folder.length > 4 ? ' long' : ''}`}>
            <bdi>{found(visible(folder), address.find)}</bdi>
          </span>
        )}
        <span class="base">{found(visible(name) || '(no name)', address.find)}</span>
      </span>
      {isPast && <Shown value={was} otherwise="not there yet" />}
      {isPast ? (
        <span class="now">{mark !== undefined && <Shown value={value} otherwise="deleted" />}</span>
      ) : (
        <Shown value={value} otherwise="deleted" find={address.find} />
      )}
      {!isPast && <span class="figure wide">{size(row.size)}</span>}
      {!isPast && <span class="figure">{changed}</span>}
    </div>
  )
}

function Shown({
  value,
  otherwise,
  find,
}: {
  value: Preview | undefined
  otherwise: string
  find?: string | undefined
}): JSX.Element {
  if (value === undefined) return <span class="value note">{otherwise}</span>
  const { text, isNote } = value
  return (
    <span class={isNote ? 'value note' : 'value'}>
      {found(visible(text), isNote ? undefined : find)}
    </span>
  )
}

/** With what was looked for marked. */
function found(text: string, find: string | undefined): JSX.Element | string {
  const at = find ? text.toLowerCase().indexOf(find.toLowerCase()) : -1
  if (find === undefined || at < 0) return text
  const end = at + find.length
  // What is far behind would not be in sight.
  const start = at > 24 ? `…${text.slice(at - 16, at)}` : text.slice(0, at)
  return (
    <>
      {start}
      <mark>{text.slice(at, end)}</mark>
      {text.slice(end)}
    </>
  )
}
