// list.tsx: the keys of a level, or those that a search has found: what stands above and below the
// rows, and where there are none.
import type { JSX } from 'preact'
import { useLayoutEffect, useRef, useState } from 'preact/hooks'
import { countOf, isWhole, type Listing, rowsOf } from '../model/listing.js'
import { timeOf } from '../model/readings.js'
import { momentText } from '../model/scale.js'
import { clock, number, parts, visible } from '../model/shown.js'
import { ask, mayAnswerLater } from './ask.js'
import { CommandLine, Crumbs, Icon, keysText, Problem, toRows } from './parts.js'
import { Rows } from './rows.js'
import { useScreen } from './use.js'
import type { Listed } from './use-listing.js'

interface ListParts {
  /** In a narrow window the levels are behind a button. */
  isTreeOpen: boolean
  onTree(): void
}

export function List({ isTreeOpen, onTree }: ListParts): JSX.Element {
  const { address, listed } = useScreen()
  const { listing, search, error, isHere, again } = listed
  const count = countOf(listing)
  const isEmpty = isHere && count === 0 && search?.isDone !== false
  return (
    <section class="list" aria-label="Keys">
      <div class="bar">
        <button
          type="button"
          class="quiet square tree-button"
          aria-label="Levels"
          aria-expanded={isTreeOpen}
          onClick={onTree}
        >
          <Icon name="open" />
        </button>
        <Crumbs prefix={address.in} />
        <Search />
      </div>
      {address.at !== undefined && <Since at={address.at} />}
      {error !== undefined && (
        <Problem error={error}>
          {!mayAnswerLater(error) && (
            <button type="button" onClick={again}>
              Try again
            </button>
          )}
        </Problem>
      )}
      {error === undefined && (isEmpty ? <Nothing /> : <Rows />)}
      <div class="tail">
        {!isHere && !error && <span class="awaited">Reading…</span>}
        {isHere && !error && (search === undefined ? countText(listing) : foundText(count, search))}
        <span class="grow" />
        <SinceOldest />
      </div>
    </section>
  )
}

/** What does not exist any more is found among what has changed since the history begins. */
function SinceOldest(): JSX.Element | null {
  const { address, go, timeline } = useScreen()
  if (address.at !== undefined || address.find !== undefined || timeline === undefined) return null
  const { oldest, newest, readings } = timeline
  if (oldest >= newest) return null
  const time = timeOf(readings, oldest) ?? timeOf(readings, oldest + 1)
  return (
    <button
      type="button"
      class="quiet"
      title="Keys that are not as they were at the oldest moment that is known"
      onClick={() => go({ at: String(oldest), isOnlyChanged: true, key: undefined }, true)}
    >
      changes since {time === undefined ? `revision ${oldest}` : clock(time.to, Date.now())}
    </button>
  )
}

const countText = (listing: Listing): string =>
  `${keysText(countOf(listing))}${listing.hasMore ? ' so far, more below' : ''}`

const foundText = (count: number, { lookedAt, isDone }: NonNullable<Listed['search']>): string =>
  `${keysText(count)} found${isDone ? ' among' : ', looked at'} ${number(lookedAt)}`

/** What has become of the level since a moment. */
function Since({ at }: { at: string }): JSX.Element {
  const { address, start, go, intend, listed, timeline } = useScreen()
  const { listing, error } = listed
  const isHere = listed.isHere && error === undefined
  const marked = rowsOf(listing).filter(({ mark }) => mark !== undefined).length
  const since = timeline === undefined ? `revision ${at}` : momentText(at, timeline, Date.now())
  return (
    <div class="bar past">
      <span>
        Since <b>{since}</b>
        {isHere && `: ${marked === 0 ? 'nothing here has' : number(marked)} changed`}
        {isHere && !isWhole(listing) && ', as far as it was read'}
      </span>
      <label>
        <input
          type="checkbox"
          checked={address.isOnlyChanged === true}
          onChange={() => go({ isOnlyChanged: address.isOnlyChanged ? undefined : true })}
        />
        only those
      </label>
      {start.canWrite && marked > 0 && (
        <button
          type="button"
          onClick={() => intend({ what: 'putBack', key: undefined, prefix: address.in, at })}
        >
          Put back…
        </button>
      )}
    </div>
  )
}

/** Finds what is typed, and goes to a path. */
function Search(): JSX.Element {
  const { address, go, say } = useScreen()
  const field = useRef<HTMLInputElement>(null)
  const { in: prefix, find = '' } = address
  // A path is no search: it stands in the field alone.
  const [typed, setTyped] = useState(find)
  // At once: a letter that is typed meanwhile would be lost.
  useLayoutEffect(() => setTyped(find), [find, prefix])
  const goTo = async (path: string): Promise<void> => {
    toRows()
    const found = await ask('value', { key: path, at: address.at })
    if (found !== undefined) return go({ in: parts(path)[0], key: path, find: undefined }, true)
    const level = path.endsWith('/') ? path : `${path}/`
    const { counts } = await ask('counts', { prefixes: [level], at: address.at })
    if (counts[0]) go({ in: level, key: undefined, find: undefined }, true)
    else say(`There is no key and no level ${path}`)
  }
  const onKeyDown = (event: KeyboardEvent): void => {
    const { value } = event.currentTarget as HTMLInputElement
    if (event.key === 'Escape' && value === '') field.current?.blur()
    if (event.key !== 'Enter' && event.key !== 'ArrowDown') return
    event.preventDefault()
    if (value.startsWith('/')) void goTo(value).catch((error: Error) => say(error.message))
    else toRows()
  }
  return (
    <label class="search">
      <Icon name="find" />
      <input
        id="find"
        ref={field}
        type="search"
        value={typed}
        placeholder={prefix === '' ? 'Find, or type a /path' : `Find below ${visible(prefix)}`}
        aria-label="Find keys and values, or go to a path"
        spellcheck={false}
        autocomplete="off"
        onInput={({ currentTarget: { value } }) => {
          setTyped(value)
          if (!value.startsWith('/')) go({ find: value === '' ? undefined : value })
        }}
        onKeyDown={onKeyDown}
      />
    </label>
  )
}

function Nothing(): JSX.Element {
  const { address, start, go } = useScreen()
  const { find, in: prefix, at, isOnlyChanged } = address
  if (find !== undefined) {
    return (
      <div class="blank">
        <h2>Nothing has “{visible(find)}”</h2>
        <p>Names and values below {visible(prefix) || '/'} were looked at.</p>
        {prefix !== '' && (
          <button type="button" onClick={() => go({ in: '' }, true)}>
            Look at all keys
          </button>
        )}
      </div>
    )
  }
  if (prefix !== '' || at !== undefined || start.kind === 'file') {
    return (
      <div class="blank">
        <h2>No keys here</h2>
        <p>
          {isOnlyChanged
            ? 'Nothing has changed since then.'
            : 'Nothing is stored below this level.'}
        </p>
      </div>
    )
  }
  return (
    <div class="blank">
      <h2>No keys yet</h2>
      <p>New keys appear here at once:</p>
      <CommandLine text={`${start.command} put /app/name shop`} />
      <p>To import settings from a file:</p>
      <CommandLine text={`${start.command} import settings.yaml --to-prefix /app`} />
    </div>
  )
}
