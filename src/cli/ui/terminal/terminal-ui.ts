// This module runs the event loop of the terminal UI (`tsctl browse`) and performs its side
// effects. It passes events to `update()`, sends the queries from `pendingQueries()` to the
// `SourceSession` that reads the cluster or file, runs effects, and draws. Key presses are handled
// immediately, even while requests are in flight.

import { errorMessage } from '../../../platform/error-message.js'
import { isAffected } from '../model/keys/affected.js'
import type { LiveUpdate, PutIntent, SessionInfo } from '../model/protocol.js'
import { ConflictError, ScreenError } from '../model/screen-error.js'
import type { SessionPool } from '../model/session/session-pool.js'
import type { SourceSession } from '../model/session/source-session.js'
import type { Effect } from './actions.js'
import { createInputDecoder } from './input-decoder.js'
import { pendingQueries } from './queries.js'
import type { ScreenDeps } from './screen-deps.js'
import {
  initialState,
  type Query,
  type QueryResult,
  type State,
  type TerminalSize,
} from './state.js'
import { Terminal } from './terminal.js'
import { type Event, update } from './update.js'
import { renderFrame } from './view.js'

export interface TerminalUiDeps extends ScreenDeps {
  readonly sessions: SessionPool
  /**
   * Registers the function `lend`. Code outside the UI calls `lend` when it needs the terminal for
   * a prompt of its own, and `lend` suspends the UI while that `prompt` runs.
   */
  registerLender(lend: <T>(prompt: () => Promise<T>) => Promise<T>): void
  /** Opens a value in the user's editor and passes the edited text to `use`. */
  edit<T>(
    target: { readonly key: string; readonly value: string },
    use: (edited: string) => Promise<T>,
  ): Promise<T>
  /** Saves an edited value that was not written when the UI ends. */
  keepEdit(edit: { readonly key: string; readonly value: string }): Promise<void>
}

/** The interval at which the members are polled and transient failures are retried. */
const tickIntervalMs = 2000

/** Runs the terminal UI, and resolves when the user quits. */
export async function runTerminalUi(deps: TerminalUiDeps): Promise<void> {
  const session = await deps.sessions.get(undefined)
  const sessionInfo = await session.methods.start({})
  const { clock, signal, onResize, size } = deps
  if (signal.aborted) return
  const ui = new TerminalUi(deps, { session, sessionInfo })
  const timer = clock.every(tickIntervalMs, () => ui.dispatch({ what: 'tick', now: clock.wall() }))
  const stopResizing = onResize(() => ui.handleResize(size()))
  const quit = (): void => ui.stop()
  signal.addEventListener('abort', quit)
  try {
    await ui.run()
  } finally {
    signal.removeEventListener('abort', quit)
    stopResizing()
    timer.cancel()
  }
}

class TerminalUi {
  readonly #deps: TerminalUiDeps
  readonly #terminal: Terminal
  readonly #stopController = new AbortController()
  #session: SourceSession
  /** Stops the live updates of the current session when another session is opened. */
  #liveController = new AbortController()
  /** Each method has at most one request in flight. These are the updates since it was sent. */
  readonly #methodsInFlight = new Map<string, LiveUpdate[]>()
  #state: State
  #searchController: AbortController | undefined
  /** Whether a render is scheduled. */
  #isRenderScheduled = false
  /**
   * Whether the UI has released the terminal to an editor, the shell (after Ctrl-Z) or an external
   * prompt.
   */
  #isTerminalLent = false
  /** The work that must finish before the UI exits, such as a write or an editor session. */
  #pendingWork: Promise<unknown> = Promise.resolve()
  #failure: unknown

  constructor(
    deps: TerminalUiDeps,
    { session, sessionInfo }: { session: SourceSession; sessionInfo: SessionInfo },
  ) {
    this.#deps = deps
    this.#session = session
    this.#terminal = new Terminal(deps.keyboard, deps.write)
    this.#state = initialState(sessionInfo, deps.size(), deps.clock.wall())
    deps.registerLender((prompt) => this.#lendTerminal(prompt))
  }

  async run(): Promise<void> {
    this.#terminal.acquire()
    try {
      this.#sendPendingQueries()
      this.#scheduleRender()
      void this.#subscribeToLiveUpdates()
      await this.#readInput()
      if (this.#failure !== undefined) throw this.#failure
    } finally {
      this.stop()
      await this.#pendingWork
      this.#terminal.release()
      for (const [key, { value }] of this.#state.drafts) await this.#deps.keepEdit({ key, value })
    }
  }

  stop(): void {
    this.#searchController?.abort()
    this.#liveController.abort()
    this.#stopController.abort()
  }

  handleResize(size: TerminalSize): void {
    this.#terminal.clear()
    this.dispatch({ what: 'resized', size })
  }

  dispatch(event: Event): void {
    // The outcome of an edit or a write still decides which drafts are kept after the UI stops.
    const affectsDrafts = event.what === 'edited' || event.what === 'written'
    if (this.#stopController.signal.aborted && !affectsDrafts) return
    this.#stopOnError(() => {
      const next = update(this.#state, event)
      const [state, effect] = Array.isArray(next) ? next : [next]
      const previousState = this.#state
      this.#state = state
      const { search } = state
      const previous = previousState.search
      if (search?.text !== previous?.text || search?.revision !== previous?.revision)
        this.#restartSearch()
      if (effect !== undefined) this.#startEffect(effect)
      this.#scheduleRender()
    })
  }

  /**
   * Runs `work`. An exception stops the UI, and `run()` rethrows it after the terminal is restored.
   */
  #stopOnError(work: () => void): void {
    try {
      work()
    } catch (error) {
      this.#failure = error
      this.stop()
    }
  }

  /** Reads input until the UI stops. */
  #readInput(): Promise<void> {
    const { keyboard } = this.#deps
    const decodeInput = createInputDecoder((event) => this.dispatch(event))
    const onData = (chunk: Uint8Array): void => {
      // Ignore input while an editor, the shell or an external prompt has the terminal.
      if (!this.#isTerminalLent) decodeInput(chunk)
    }
    return new Promise((resolve) => {
      const stop = (): void => {
        keyboard.off('data', onData)
        resolve()
      }
      this.#stopController.signal.addEventListener('abort', stop)
      // Input ends when the terminal is closed.
      keyboard.once('end', () => this.stop())
      keyboard.on('data', onData)
    })
  }

  /**
   * Schedules a render, and then sends the pending queries. Rendering comes first because a query
   * may load modules, which would delay the frame.
   */
  #scheduleRender(): void {
    if (this.#isRenderScheduled) return
    this.#isRenderScheduled = true
    // Deferring the render lets a burst of events produce a single frame.
    setImmediate(() => {
      this.#isRenderScheduled = false
      if (this.#stopController.signal.aborted) return
      this.#stopOnError(() => {
        if (!this.#isTerminalLent) this.#terminal.draw(renderFrame(this.#state, this.#deps.paint))
        this.#sendPendingQueries()
      })
    })
  }

  #sendPendingQueries(): void {
    for (const query of pendingQueries(this.#state))
      if (!this.#methodsInFlight.has(query.method)) void this.#sendQuery(query)
  }

  async #sendQuery(query: Query): Promise<void> {
    const session = this.#session
    const updates: LiveUpdate[] = []
    this.#methodsInFlight.set(query.method, updates)
    const startMs = this.#deps.clock.now()
    let event: Event
    try {
      // The casts are needed because the compiler cannot correlate the method name with the types
      // of its parameters and its result.
      const handler = session.methods[query.method] as (params: Query['params']) => Promise<unknown>
      const outcome = { query, result: await handler(query.params) } as QueryResult
      event = { what: 'answered', ...outcome, durationMs: this.#deps.clock.now() - startMs }
    } catch (error) {
      const isTransient = !(error instanceof ScreenError) || error.isTransient
      event = { what: 'failed', query, problem: errorMessage(error), isTransient }
    }
    this.#methodsInFlight.delete(query.method)
    // Discard a result from a previous session, and send the queries that the current one needs.
    if (session !== this.#session) return this.#stopOnError(() => this.#scheduleRender())
    this.dispatch(event)
    // The result may predate the updates, so they are applied to it as well.
    const result = event.what === 'answered' ? event.result : undefined
    if (updates.some((liveUpdate) => isAffected(query, result, liveUpdate)))
      for (const liveUpdate of updates) this.dispatch({ what: 'news', liveUpdate })
  }

  async #subscribeToLiveUpdates(): Promise<void> {
    const { signal } = this.#liveController
    try {
      for await (const liveUpdate of this.#session.streams.live({}, signal)) {
        if (signal.aborted) return
        for (const updates of this.#methodsInFlight.values()) updates.push(liveUpdate)
        this.dispatch({ what: 'news', liveUpdate })
      }
    } catch (error) {
      this.dispatch({ what: 'said', message: errorMessage(error) })
    }
  }

  /** Cancels the running search, and starts the one in the state if there is one. */
  #restartSearch(): void {
    this.#searchController?.abort()
    const { search, prefix, at } = this.#state
    const text = search?.text
    if (text === undefined) return
    const controller = new AbortController()
    this.#searchController = controller
    const readMatches = async (): Promise<void> => {
      const batches = this.#session.streams.find({ prefix, text, at }, controller.signal)
      for await (const batch of batches) {
        if (controller.signal.aborted) return
        this.dispatch({ what: 'found', text, found: batch })
      }
    }
    readMatches().catch((error) => this.dispatch({ what: 'said', message: errorMessage(error) }))
  }

  #startEffect(effect: Effect): void {
    const completion = this.#runEffect(effect)
      .catch((error): Event => ({ what: 'said', message: errorMessage(error) }))
      .then((event) => event && this.dispatch(event))
    if (effect.do === 'write' || effect.do === 'create' || this.#isTerminalLent)
      this.#pendingWork = Promise.all([this.#pendingWork, completion])
  }

  /** Runs an effect, and returns the event that reports its outcome, if there is one. */
  async #runEffect(effect: Effect): Promise<Event | undefined> {
    const { methods } = this.#session
    switch (effect.do) {
      case 'plan':
        return { what: 'planned', plan: await methods.plan(effect.intent) }
      case 'write':
        try {
          return { what: 'written', written: await methods.write(effect), planId: effect.plan }
        } catch (error) {
          return { what: 'stopped', message: errorMessage(error), writes: await methods.writes({}) }
        }
      case 'resolve': {
        const { revision } = await methods.moment({ at: effect.time })
        return { what: 'resolved', prompt: effect.prompt, revision }
      }
      case 'locate': {
        const location = await methods.locate({ path: effect.path, at: this.#state.at })
        return { what: 'located', path: effect.path, location }
      }
      case 'edit':
        return this.#edit(effect)
      case 'create':
        return this.#planPut({ key: effect.key, value: effect.value, revision: 0 })
      case 'open':
        return this.#openSource(effect.source)
      case 'suspend':
        await this.#lendTerminal(this.#deps.suspend)
        return undefined
      case 'copy':
        this.#terminal.copy(effect.text)
        return undefined
      case 'redraw':
        this.#terminal.clear()
        return undefined
      case 'quit':
        this.stop()
        return undefined
    }
  }

  #edit({ key, value, draft = value, revision }: Effect & { do: 'edit' }): Promise<Event> {
    const planEdit = async (edited: string): Promise<Event> => {
      if (edited === value) return { what: 'reverted', key }
      return this.#planPut({ key, value: edited, revision })
    }
    return this.#lendTerminal(() => this.#deps.edit({ key, value: draft }, planEdit))
  }

  /** Plans the write of a typed value. The `revision` of a new key is 0. */
  async #planPut(put: Omit<PutIntent, 'what'>): Promise<Event> {
    const outcome = await this.#session.methods
      .plan({ what: 'put', ...put })
      .catch((it) => ({ problem: errorMessage(it), isConflict: it instanceof ConflictError }))
    return { what: 'edited', key: put.key, value: put.value, isNew: put.revision === 0, outcome }
  }

  async #openSource(source: string | undefined): Promise<Event> {
    const session = await this.#deps.sessions.get(source)
    const sessionInfo = await session.methods.start({})
    this.#session = session
    this.#liveController.abort()
    this.#liveController = new AbortController()
    void this.#subscribeToLiveUpdates()
    return { what: 'opened', sessionInfo }
  }

  /** Releases the terminal while `work` runs, and then takes it back. */
  async #lendTerminal<T>(work: () => Promise<T>): Promise<T> {
    this.#isTerminalLent = true
    this.#terminal.release()
    try {
      return await work()
    } finally {
      this.#isTerminalLent = false
      if (!this.#stopController.signal.aborted) this.#terminal.acquire()
      this.dispatch({ what: 'resized', size: this.#deps.size() })
    }
  }
}
