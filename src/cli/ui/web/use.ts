// use.ts: what all parts of the page share: where we are, how to go elsewhere, and answers that
// stay on the screen until the next one is there.
import { createContext } from 'preact'
import { useContext, useEffect, useLayoutEffect, useState } from 'preact/hooks'
import type { Intent, News, Questions, Start, Timeline, Value, Written } from '../model/protocol.js'
import type { Address } from './address.js'
import { ask, mayAnswerLater, pauseMs } from './ask.js'
import type { Listed } from './use-listing.js'

export interface Screen {
  readonly start: Start
  readonly address: Address
  /** Changes a part of the address. `isStep`: the button for going back comes to what is now. */
  go(changes: Partial<Address>, isStep?: boolean): void
  /** To another cluster or backup; undefined: what the page was started for. */
  goTo(source: string | undefined): void
  /** The newest revision that the page has heard of. */
  readonly revision: number
  /** Undefined: it is still to come. */
  readonly timeline: Timeline | undefined
  /** The rows of the address. */
  readonly listed: Listed
  /** The first rows have been here: what takes longer has its turn. */
  readonly isReady: boolean
  /** Of the chosen key. */
  readonly history: Answered<'history'>
  /** How the members are; a file has none. */
  readonly cluster: Answered<'cluster'>
  /** What others have just changed. */
  readonly news: News | undefined
  /** A line that goes by itself. */
  say(text: string): void
  /** Shows what a change would do; undefined: leaves it. */
  readonly intent: Intent | undefined
  intend(intent: Intent | undefined): void
  readonly writes: readonly Written[]
  wrote(written: Written): void
  /** The command of the change that is shown. */
  readonly command: string | undefined
  showCommand(command: string | undefined): void
  /** The value that is being edited, as it was at the beginning, or a new key. */
  readonly editing: Value | 'new' | undefined
  edit(what: Value | 'new' | undefined): void
}

export const ScreenContext = createContext<Screen | undefined>(undefined)

export function useScreen(): Screen {
  const screen = useContext(ScreenContext)
  if (screen === undefined) throw new Error('this stands outside of the screen')
  return screen
}

export interface Answered<Q extends keyof Questions> {
  readonly answer: Questions[Q]['answer'] | undefined
  /** What the answer is about: the question may be a newer one already. */
  readonly asked: Questions[Q]['ask'] | undefined
  readonly error: Error | undefined
  /** It takes long enough that a person wonders. */
  readonly isLate: boolean
}

const lateMs = 300

const nothing = { answer: undefined, asked: undefined, error: undefined, isLate: false }

/**
 * Asked again whenever `version` changes; undefined: nothing is asked. With `restMs` only once that
 * has been looked at for so long: whoever moves through a list passes many keys.
 */
export function useAnswer<Q extends keyof Questions>(
  name: Q,
  asked: Questions[Q]['ask'] | undefined,
  version?: unknown,
  restMs = 0,
): Answered<Q> {
  const [state, setState] = useState<Answered<Q>>(nothing)
  const text = JSON.stringify(asked)
  // Not after the next picture: that would make each answer as much later.
  useLayoutEffect(() => {
    if (asked === undefined) {
      setState(nothing)
      return undefined
    }
    const gone = new AbortController()
    const late = setTimeout(() => setState((known) => ({ ...known, isLate: true })), lateMs)
    let next: ReturnType<typeof setTimeout>
    const begin = (): void => {
      ask(name, asked, gone.signal)
        .then(
          (answer) => setState({ answer, asked, error: undefined, isLate: false }),
          (error: Error) => {
            if (gone.signal.aborted) return
            // What stays on the screen is an older answer to this question, and to no other.
            setState((known) => ({
              ...(isSame(known.asked, asked) ? known : nothing),
              ...{ error, isLate: false },
            }))
            if (mayAnswerLater(error)) next = setTimeout(begin, pauseMs)
          },
        )
        .finally(() => clearTimeout(late))
    }
    if (restMs === 0) begin()
    else next = setTimeout(begin, restMs)
    return () => {
      gone.abort()
      clearTimeout(late)
      clearTimeout(next)
    }
  }, [name, text, version])
  return state
}

export const isSame = (one: unknown, other: unknown): boolean =>
  JSON.stringify(one) === JSON.stringify(other)

/** Of an element, whenever it changes. */
export function useWidth(box: { readonly current: HTMLElement | null }): number {
  const [width, setWidth] = useState(800)
  useEffect(() => {
    const element = box.current
    if (element === null) return undefined
    const observer = new ResizeObserver(() => setWidth(element.clientWidth))
    observer.observe(element)
    return () => observer.disconnect()
  }, [box])
  return width
}
