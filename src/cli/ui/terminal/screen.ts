// screen.ts: runs the screen: hands events to update(), asks the source what needs() says, carries
// out what is to be done once, and draws. Whatever is under way, keys are answered at once.

import type { Clock } from '../../../platform/clock.js'
import type { Paint } from '../../output/ink.js'
import type { Desk } from '../model/desk.js'
import type { Desks } from '../model/desks.js'
import type { Start } from '../model/protocol.js'
import { ScreenError } from '../model/screen-error.js'
import type { Act } from './actions.js'
import { newKeyboard } from './keyboard.js'
import { needs } from './needs.js'
import { beginning, type Need, type Size, type State } from './state.js'
import { type Keyboard, Terminal } from './terminal.js'
import { type Event, update } from './update.js'
import { view } from './view.js'

export interface ScreenParts {
  readonly desks: Desks
  readonly clock: Clock
  readonly paint: Paint
  readonly keyboard: Keyboard
  write(text: string): void
  size(): Size
  /** Calls back until the answer is called. */
  onResize(callback: () => void): () => void
  /** Stops the process, as Ctrl-Z does, and resolves when it goes on. */
  suspend(): Promise<void>
  /** Takes what others borrow the terminal with, for a question of their own. */
  onLending(lend: <T>(ask: () => Promise<T>) => Promise<T>): void
  /** Hands on what the user's editor makes of a value. */
  edit<T>(
    what: { readonly key: string; readonly value: string },
    use: (edited: string) => Promise<T>,
  ): Promise<T>
  /** Aborted when the process is asked to end. */
  readonly signal: AbortSignal
}

/** Between two looks at the members, and two tries of what has failed. */
const tickMs = 2000

/** Resolves when the user has left the screen. */
export async function runScreen(parts: ScreenParts): Promise<void> {
  const desk = await parts.desks.at(undefined)
  const start = await desk.answers.start({})
  const { clock, signal, onResize, size } = parts
  if (signal.aborted) return
  const screen = new Screen(parts, { desk, start })
  const ticking = clock.every(tickMs, () => screen.tell({ what: 'tick', now: clock.wall() }))
  const stopResizing = onResize(() => screen.resized(size()))
  const quit = (): void => screen.end()
  signal.addEventListener('abort', quit)
  try {
    await screen.run()
  } finally {
    signal.removeEventListener('abort', quit)
    stopResizing()
    ticking.cancel()
  }
}

class Screen {
  readonly #parts: ScreenParts
  readonly #terminal: Terminal
  readonly #ended = new AbortController()
  #desk: Desk
  /** Ends with the desk that it is about. */
  #following = new AbortController()
  /** Questions under way, by what they are about: never two of a kind. */
  readonly #asked = new Set<string>()
  #state: State
  #search: AbortController | undefined
  /** A picture is about to be drawn. */
  #isDue = false
  /** An editor has the terminal, or a shell. */
  #isAway = false
  /** What must come to its end before the screen does: a write, an editor. */
  #underWay: Promise<unknown> = Promise.resolve()
  #failure: unknown

  constructor(parts: ScreenParts, { desk, start }: { desk: Desk; start: Start }) {
    this.#parts = parts
    this.#desk = desk
    this.#terminal = new Terminal(parts.keyboard, parts.write)
    this.#state = beginning(start, parts.size(), parts.clock.wall())
    parts.onLending((ask) => this.#away(ask))
  }

  async run(): Promise<void> {
    this.#terminal.take()
    try {
      this.#askAll()
      this.#work()
      void this.#follow()
      await this.#read()
      if (this.#failure !== undefined) throw this.#failure
    } finally {
      this.end()
      await this.#underWay
      this.#terminal.giveBack()
    }
  }

  end(): void {
    this.#search?.abort()
    this.#following.abort()
    this.#ended.abort()
  }

  resized(size: Size): void {
    this.#terminal.forget()
    this.tell({ what: 'resized', size })
  }

  tell(event: Event): void {
    if (this.#ended.signal.aborted) return
    this.#guarded(() => {
      const next = update(this.#state, event)
      const [state, act] = Array.isArray(next) ? next : [next]
      const before = this.#state
      this.#state = state
      if (state.search?.text !== before.search?.text) this.#find()
      if (act !== undefined) this.#carryOut(act)
      this.#work()
    })
  }

  /** What goes wrong in here ends the screen, and the terminal is given back first. */
  #guarded(work: () => void): void {
    try {
      work()
    } catch (error) {
      this.#failure = error
      this.end()
    }
  }

  /** Reads keys until the end. */
  #read(): Promise<void> {
    const { keyboard } = this.#parts
    const take = newKeyboard((event) => this.tell(event))
    const onData = (piece: Uint8Array): void => {
      // Somebody else has asked a question meanwhile.
      if (!this.#isAway) take(piece)
    }
    return new Promise((resolve) => {
      const stop = (): void => {
        keyboard.off('data', onData)
        resolve()
      }
      this.#ended.signal.addEventListener('abort', stop)
      // The terminal is gone.
      keyboard.once('end', () => this.end())
      keyboard.on('data', onData)
    })
  }

  /** What follows from the state: the next picture, and then questions, which may load modules. */
  #work(): void {
    if (this.#isDue) return
    this.#isDue = true
    // Several events of one moment make one picture.
    setImmediate(() => {
      this.#isDue = false
      if (this.#ended.signal.aborted) return
      this.#guarded(() => {
        if (!this.#isAway) this.#terminal.draw(view(this.#state, this.#parts.paint))
        this.#askAll()
      })
    })
  }

  #askAll(): void {
    for (const need of needs(this.#state)) if (!this.#asked.has(need.question)) void this.#ask(need)
  }

  async #ask(need: Need): Promise<void> {
    const desk = this.#desk
    this.#asked.add(need.question)
    let event: Event
    try {
      // The question and what is asked belong together, which the compiler cannot follow.
      const ask = desk.answers[need.question] as (asked: Need['ask']) => Promise<unknown>
      event = { what: 'answered', need, answer: await ask(need.ask) }
    } catch (error) {
      const isPassing = !(error instanceof ScreenError) || error.isPassing
      event = { what: 'failed', need, problem: textOf(error), isPassing }
    }
    this.#asked.delete(need.question)
    // What another source has answered is of no use here; what is needed now is asked for.
    if (desk === this.#desk) this.tell(event)
    else this.#guarded(() => this.#work())
  }

  async #follow(): Promise<void> {
    const { signal } = this.#following
    try {
      for await (const news of this.#desk.streams.live({}, signal)) {
        if (!signal.aborted) this.tell({ what: 'news', news })
      }
    } catch (error) {
      this.tell({ what: 'said', message: textOf(error) })
    }
  }

  /** One search at a time, for as long as it is on the screen. */
  #find(): void {
    this.#search?.abort()
    const { search, prefix, at } = this.#state
    if (search === undefined) return
    const { text } = search
    const stopped = new AbortController()
    this.#search = stopped
    const read = async (): Promise<void> => {
      const found = this.#desk.streams.find({ prefix, text, at }, stopped.signal)
      for await (const some of found) {
        if (stopped.signal.aborted) return
        this.tell({ what: 'found', text, found: some })
      }
    }
    read().catch((error) => this.tell({ what: 'said', message: textOf(error) }))
  }

  #carryOut(act: Act): void {
    const done = this.#done(act)
      .catch((error): Event => ({ what: 'said', message: textOf(error) }))
      .then((event) => event && this.tell(event))
    if (act.do === 'write' || this.#isAway) this.#underWay = Promise.all([this.#underWay, done])
  }

  /** What came of it, if there is something to tell. */
  async #done(act: Act): Promise<Event | undefined> {
    const { answers } = this.#desk
    switch (act.do) {
      case 'plan':
        return { what: 'planned', plan: await answers.plan(act.intent) }
      case 'write':
        return { what: 'written', written: await answers.write(act) }
      case 'edit':
        return this.#edit(act)
      case 'open':
        return this.#open(act.source)
      case 'suspend':
        await this.#away(this.#parts.suspend)
        return undefined
      case 'copy':
        this.#terminal.copy(act.text)
        return undefined
      case 'redraw':
        this.#terminal.forget()
        return undefined
      case 'quit':
        this.end()
        return undefined
    }
  }

  #edit({ key, value, revision }: Act & { do: 'edit' }): Promise<Event> {
    const plan = async (edited: string): Promise<Event> => {
      if (edited === value) return { what: 'said', message: 'Nothing was changed' }
      const intent = { what: 'put', key, value: edited, revision } as const
      return { what: 'planned', plan: await this.#desk.answers.plan(intent) }
    }
    return this.#away(() => this.#parts.edit({ key, value }, plan))
  }

  async #open(source: string | undefined): Promise<Event> {
    const desk = await this.#parts.desks.at(source)
    const start = await desk.answers.start({})
    this.#desk = desk
    this.#following.abort()
    this.#following = new AbortController()
    void this.#follow()
    return { what: 'opened', start }
  }

  /** Somebody else has the terminal meanwhile. */
  async #away<T>(work: () => Promise<T>): Promise<T> {
    this.#isAway = true
    this.#terminal.giveBack()
    try {
      return await work()
    } finally {
      this.#isAway = false
      if (!this.#ended.signal.aborted) this.#terminal.take()
      this.tell({ what: 'resized', size: this.#parts.size() })
    }
  }
}

const textOf = (error: unknown): string => (error instanceof Error ? error.message : String(error))
