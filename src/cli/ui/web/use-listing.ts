// use-listing.ts: the rows of the address: what is asked for and when, and what others change
// there. The rows before stay until the first new ones are here.
import { useCallback, useEffect, useLayoutEffect, useRef, useState } from 'preact/hooks'
import {
  indexOf,
  isWhole,
  type Listing,
  missingPage,
  noRows,
  outdated,
  pageWith,
  rowsBetween,
  withChanges,
  withCount,
  withPage,
} from '../model/listing.js'
import type { News, Row, Rows, RowsAsked, Start } from '../model/protocol.js'
import type { Address } from './address.js'
import { ask, askOn, mayAnswerLater, pauseMs } from './ask.js'

interface State {
  /** What the rows are about. */
  readonly id: string
  readonly listing: Listing
  /** Every change up to this one is in the rows. */
  readonly revision: number
  /** Of a search: how many keys it has looked at, and whether it still looks. */
  readonly search: { lookedAt: number; isDone: boolean } | undefined
  readonly error: Error | undefined
}

export interface Listed extends Omit<State, 'id' | 'revision'> {
  /** False: the first rows are still to come, and what is here is about something else. */
  readonly isHere: boolean
  /** Says which rows are looked at, so that they come. */
  look(from: number, to: number): void
  /** Asks once more for what was refused. */
  again(): void
}

type About = Pick<Address, 'in' | 'at' | 'find' | 'isOnlyChanged'>

const idOf = ({ in: prefix, at, find, isOnlyChanged }: About): string =>
  JSON.stringify([prefix, at, find, isOnlyChanged])

export function useListing(address: Address, news: News | undefined, start: Start): Listed {
  const id = idOf(address)
  const [state, setState] = useState(() => firstState(start))
  const lister = useRef<Lister | undefined>(undefined)
  useLayoutEffect(() => {
    // Of what was shown before nobody has followed the changes.
    const known = lister.current === undefined ? state : nowhere
    const key = address.key ?? lister.current?.keyInSight(address)
    const own = new Lister({ ...address, key }, setState, known)
    lister.current = own
    own.begin()
    return () => own.close()
  }, [id])
  useLayoutEffect(() => lister.current?.goTo(address.key), [id, address.key])
  useEffect(() => {
    if (news !== undefined) lister.current?.hear(news)
  }, [news])
  const look = useCallback((from: number, to: number): void => {
    lister.current?.look({ from, to })
  }, [])
  return { ...state, isHere: state.id === id, look, again: () => lister.current?.begin() }
}

/** A search tells no revision. */
const noAnswer = { hasMore: false, revision: 0, skipped: 0, after: undefined }

const nothing = { listing: noRows, revision: 0, search: undefined, error: undefined }
const nowhere: State = { ...nothing, id: '' }

/** The first rows have come with the page. */
function firstState({ prefix, at, rows }: Start): State {
  if (rows === undefined) return nowhere
  const id = idOf({ in: prefix, at })
  return { ...nothing, id, listing: withPage(noRows, 0, rows), revision: rows.revision }
}

/** Looking at a list anew after each change of a busy cluster would be all that a page does. */
const restMs = 1000

/** After an answer that took long, the cluster has its peace for so many times as long. */
const restShare = 5

/** Of one address, until another one is looked at. */
class Lister {
  readonly #about: About
  readonly #show: (state: State) => void
  readonly #gone = new AbortController()
  #state: State
  #seen = { from: 0, to: 0 }
  /** The key that somebody goes to. */
  #wanted: string | undefined
  #isAsking = false
  #isCounted = false
  #isOld = false
  /** When there may be another look after a change. */
  #restedAt = 0
  #again: ReturnType<typeof setTimeout> | undefined
  /** News that came while rows were on their way, which may be older. */
  #meanwhile: News[] = []

  constructor(about: About & Pick<Address, 'key'>, show: (state: State) => void, known: State) {
    this.#about = about
    this.#wanted = about.key
    this.#show = show
    const id = idOf(about)
    this.#state = known.id === id ? known : { ...nothing, id }
  }

  begin(): void {
    const { find } = this.#about
    // The first rows have come with the page: the next ones wait until these are on the screen.
    if (this.#state.listing !== noRows) return
    const work = find === undefined ? this.#page() : this.#search(find)
    work.catch((error: Error) => {
      if (this.#gone.signal.aborted) return
      this.#set({ error })
      if (mayAnswerLater(error)) setTimeout(() => this.begin(), pauseMs)
    })
  }

  look(seen: { from: number; to: number }): void {
    this.#seen = seen
    // Nothing was here yet: begin() is at it.
    if (this.#state.listing === noRows || this.#about.find !== undefined) return
    // What is here stays when there is no answer, and what is missing is asked for again.
    this.#page().catch((error: Error) => {
      clearTimeout(this.#again)
      if (mayAnswerLater(error)) this.#again = setTimeout(() => this.look(this.#seen), pauseMs)
    })
  }

  goTo(key: string | undefined): void {
    this.#wanted = key
    const isFar = key !== undefined && pageWith(this.#state.listing, key) !== undefined
    if (isFar) this.look(this.#seen)
  }

  /** Another moment is about the same keys: what is looked at stays in sight. */
  keyInSight(next: About): string | undefined {
    const isSame = idOf({ ...next, at: undefined }) === idOf({ ...this.#about, at: undefined })
    return isSame ? rowsBetween(this.#state.listing, this.#seen)[0]?.key : undefined
  }

  hear(news: News): void {
    if (this.#isAsking) this.#meanwhile.push(news)
    if (this.#state.listing === noRows) return
    const { in: prefix, at, find } = this.#about
    const { revision, rows = revision > this.#state.revision ? undefined : [] } = news
    this.#state = { ...this.#state, revision: Math.max(this.#state.revision, revision) }
    const changed = rows?.filter(({ key }) => key.startsWith(prefix))
    if (changed?.length === 0) return
    if (changed !== undefined && at === undefined) {
      // What a search has found stays found.
      const own = find === undefined ? changed : changed.filter(({ key }) => this.#has(key))
      this.#set({ listing: withChanges(this.#state.listing, own) })
    } else if (find === undefined && !this.#isOld) {
      this.#isOld = true
      setTimeout(
        () => {
          this.#isOld = false
          this.#set({ listing: outdated(this.#state.listing) })
          this.look(this.#seen)
          if (!isWhole(this.#state.listing)) void this.#count()
        },
        Math.max(restMs, this.#restedAt - Date.now()),
      )
    }
  }

  close(): void {
    clearTimeout(this.#again)
    this.#gone.abort()
  }

  /** The next one that is missing, and so on. */
  async #page(): Promise<void> {
    if (this.#isAsking) return
    const { in: prefix, at, isOnlyChanged } = this.#about
    this.#isAsking = true
    this.#meanwhile = []
    try {
      for (;;) {
        const missing = this.#missing()
        if (missing === undefined || this.#gone.signal.aborted) return
        const { index, ...place } = missing
        const askedAt = Date.now()
        const answer =
          isOnlyChanged && at !== undefined
            ? await this.#changes(index, { prefix, ...place, at })
            : await ask('rows', { prefix, ...place, at }, this.#gone.signal)
        this.#restedAt = Date.now() + restShare * (Date.now() - askedAt)
        const listing = withPage(this.#state.listing, index, answer)
        // Whoever goes to a key looks at its row next.
        const from = place.near === undefined ? undefined : indexOf(listing, place.near)
        if (from !== undefined) this.#seen = { from, to: from + 1 }
        const revision = this.#state.revision || answer.revision
        this.#set({ listing, revision, error: undefined })
        for (const news of this.#meanwhile.splice(0)) {
          if (news.revision > answer.revision) this.hear(news)
        }
        if (answer.hasMore && !this.#isCounted) await this.#count()
      }
    } finally {
      this.#isAsking = false
    }
  }

  /** Of a page in which little has changed, what was found so far is shown. */
  async #changes(index: number, asked: RowsAsked): Promise<Rows> {
    let answer: Rows = { ...noAnswer, rows: [] }
    // What is looked at again stays until all of it is there.
    const isNew = this.#state.listing.pages[index]?.rows === undefined
    for await (const found of askOn('changes', asked, this.#gone.signal)) {
      answer = found
      if (this.#gone.signal.aborted) break
      if (!isNew) continue
      const listing = withPage(this.#state.listing, index, found)
      const search = { lookedAt: found.lookedAt, isDone: false }
      this.#show({ ...this.#state, listing, search })
    }
    return answer
  }

  #missing() {
    const { listing } = this.#state
    const wanted = this.#wanted === undefined ? undefined : pageWith(listing, this.#wanted)
    this.#wanted = undefined
    return wanted ?? missingPage(listing, this.#seen)
  }

  /** So that rows far down have their places, too. */
  async #count(): Promise<void> {
    this.#isCounted = true
    const { in: prefix, at, isOnlyChanged } = this.#about
    // Nobody knows how many have changed before all are compared.
    if (isOnlyChanged) return
    // Beside what is there now stands what was there then.
    const moments = new Set([undefined, at])
    const asked = Array.from(moments, (moment) =>
      ask('counts', { prefixes: [prefix], at: moment }, this.#gone.signal),
    )
    // Without it the rows come one page after the other.
    const found = await Promise.all(asked).catch(() => [])
    const count = Math.max(...found.flatMap(({ counts }) => counts))
    if (count > 0) this.#set({ listing: withCount(this.#state.listing, count) })
  }

  async #search(text: string): Promise<void> {
    const { in: prefix, at } = this.#about
    let rows: readonly Row[] = []
    for await (const found of askOn('find', { prefix, text, at }, this.#gone.signal)) {
      rows = [...rows, ...found.rows]
      const listing = withPage(noRows, 0, { ...noAnswer, rows: [...rows] })
      const { lookedAt, isDone } = found
      this.#set({ listing, search: { lookedAt, isDone }, error: undefined })
    }
  }

  #has(key: string): boolean {
    return this.#state.listing.pages.some(({ rows }) => rows?.some((row) => row.key === key))
  }

  #set(changes: Partial<State>): void {
    if (this.#gone.signal.aborted) return
    this.#state = { ...this.#state, ...changes }
    this.#show(this.#state)
  }
}
