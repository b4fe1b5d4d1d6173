// This module runs the live screen of `top`: it samples the cluster every second, handles keys, and
// draws. The terminal is restored however it ends.

import type { WriteOrder } from '../../../data/keyspace/writes/write-tally.js'
import { WriteTally } from '../../../data/keyspace/writes/write-tally.js'
import { pause } from '../../../platform/time/pause.js'
import type { CommandContext } from '../../command.js'
import { displayText } from '../../output/text/display-text.js'
import { createInputDecoder } from '../../ui/terminal/input-decoder.js'
import { applyEditingKey, createPrompt } from '../../ui/terminal/prompt.js'
import { type ScreenDeps, screenDeps } from '../../ui/terminal/screen-deps.js'
import { Terminal } from '../../ui/terminal/terminal.js'
import type { Event } from '../../ui/terminal/update.js'
import { describeCluster } from './cluster-name.js'
import {
  type Activity,
  ClusterMonitor,
  liveSampleCount,
  type MonitorOptions,
  sampleIntervalMs,
  sumActivities,
} from './monitor.js'
import { buildReport, type Ranking, type Report } from './report.js'
import { renderScreen, type ScreenState } from './screen-view.js'

interface ScreenOptions extends MonitorOptions {
  readonly ranking: Ranking
}

/** The number of prefixes through which the user can scroll. */
const prefixCountMax = 200

export async function runTopScreen(ctx: CommandContext, options: ScreenOptions): Promise<void> {
  // Connecting comes first, so that a password prompt or an error appears on the normal screen.
  const monitor = await ClusterMonitor.start(ctx, options)
  ctx.catchInterrupts()
  try {
    const clusterName = await describeCluster(ctx)
    await new TopScreen(ctx, {
      ...options,
      monitor,
      clusterName,
      deps: await screenDeps(ctx),
    }).run()
  } finally {
    await monitor.close()
  }
}

class TopScreen {
  readonly #ctx: CommandContext
  readonly #deps: ScreenDeps
  readonly #monitor: ClusterMonitor
  readonly #clusterName: string
  readonly #grouping: ScreenOptions['grouping']
  readonly #terminal: Terminal
  readonly #stop = new AbortController()
  /** The prefixes that the user has opened, after the one that `top` was started with. */
  readonly #openedPrefixes: Buffer[] = []
  readonly #ranking: Ranking
  #order: WriteOrder
  #activities: Activity[] = []
  /** The periods that stay on the screen while the display is paused. */
  #pausedActivities: Activity[] | undefined
  #report: Report | undefined
  /** The cursor stays on this prefix when the rows change their order. */
  #selectedPrefix: Buffer | undefined
  #page: ScreenState['page'] = 'tables'
  #filter = ''
  #isEditingFilter = false
  #isSuspended = false

  constructor(
    ctx: CommandContext,
    options: ScreenOptions & { monitor: ClusterMonitor; clusterName: string; deps: ScreenDeps },
  ) {
    this.#ctx = ctx
    this.#deps = options.deps
    this.#monitor = options.monitor
    this.#clusterName = options.clusterName
    this.#grouping = options.grouping
    this.#ranking = options.ranking
    this.#order = options.ranking.order
    this.#terminal = new Terminal(options.deps.keyboard, options.deps.write)
  }

  get #prefix(): Buffer {
    return this.#openedPrefixes.at(-1) ?? this.#grouping.directory.prefix
  }

  get #cursor(): number {
    const rows = this.#report?.prefixes ?? []
    const selected = this.#selectedPrefix
    return Math.max(0, selected ? rows.findIndex(({ prefix }) => prefix?.equals(selected)) : 0)
  }

  async run(): Promise<void> {
    const { keyboard, signal, onResize } = this.#deps
    const { promise: finished, finish, guarded } = createCompletion()
    const onData = createInputDecoder((event) => guarded(() => this.#handle(event, finish)))
    const stopResizing = onResize(() => guarded(() => this.#redraw()))
    signal.addEventListener('abort', finish)
    // Input ends when the terminal is closed.
    keyboard.once('end', finish)
    keyboard.on('data', onData)
    this.#terminal.acquire()
    try {
      this.#draw()
      await Promise.race([finished, this.#sampleUntilStopped()])
    } finally {
      this.#stop.abort()
      this.#terminal.release()
      keyboard.off('data', onData)
      signal.removeEventListener('abort', finish)
      stopResizing()
    }
  }

  async #sampleUntilStopped(): Promise<void> {
    const { clock } = this.#deps
    const { signal } = this.#stop
    let observedPrefix = this.#prefix
    for (let startMs = clock.now(); !signal.aborted; ) {
      await pause({ clock }, startMs + sampleIntervalMs - clock.now(), { signal }).catch(() => {})
      if (signal.aborted) return
      startMs = clock.now()
      const activity = await this.#monitor.sample()
      const isCurrent = observedPrefix === this.#prefix
      this.#activities.push(isCurrent ? activity : withoutWrites(activity))
      this.#activities = this.#activities.slice(-liveSampleCount)
      if (this.#pausedActivities === undefined) this.#updateReport()
      this.#draw()
      if (isCurrent) continue
      observedPrefix = this.#prefix
      const directory = { ...this.#grouping.directory, prefix: observedPrefix }
      await this.#monitor.observe({ ...this.#grouping, directory })
    }
  }

  async #handle(event: Event, quit: () => void): Promise<void> {
    if (event.what === 'wheel') this.#moveCursor(event.by)
    const key = event.what === 'key' ? event.key : ''
    if (key === 'ctrl-c' || (key === 'q' && !this.#isEditingFilter)) return quit()
    if (key === 'ctrl-l') this.#redraw()
    else if (key === 'ctrl-z') await this.#suspend()
    else if (!this.#isEditingFilter) this.#handleShortcut(key)
    else if (event.what === 'pasted') this.#setFilter(this.#filter + event.text.trim())
    else this.#editFilter(key)
    this.#draw()
  }

  #handleShortcut(key: string): void {
    if (key === 'down' || key === 'j') this.#moveCursor(1)
    else if (key === 'up' || key === 'k') this.#moveCursor(-1)
    else if (['enter', 'right', 'l'].includes(key)) this.#open()
    else if (key === 'escape' && this.#page === 'tables' && this.#filter !== '') this.#setFilter('')
    else if (['left', 'h', 'backspace', 'escape'].includes(key)) this.#goBack()
    else if (key === 'f') this.#togglePage('findings')
    else if (key === '?') this.#togglePage('help')
    else if (key === 'p' || key === ' ') this.#togglePause()
    else if (key === '/') {
      this.#page = 'tables'
      this.#isEditingFilter = true
    } else if (key === 's') {
      this.#order = this.#order === 'bytes' ? 'writes' : 'bytes'
      this.#updateReport()
    }
  }

  #togglePage(page: ScreenState['page']): void {
    this.#page = this.#page === page ? 'tables' : page
  }

  #togglePause(): void {
    this.#pausedActivities = this.#pausedActivities ? undefined : [...this.#activities]
    this.#updateReport()
  }

  #editFilter(key: string): void {
    if (key === 'enter' || key === 'escape') this.#isEditingFilter = false
    if (key === 'escape') this.#setFilter('')
    // The names of special keys are longer than one character.
    else if ([...key].length === 1) this.#setFilter(this.#filter + key)
    else {
      const edited = applyEditingKey(createPrompt('find', this.#filter), key)
      if (edited !== undefined) this.#setFilter(edited.text)
    }
  }

  #setFilter(filter: string): void {
    this.#filter = filter
    this.#updateReport()
  }

  #moveCursor(distance: number): void {
    const row = this.#report?.prefixes[Math.max(0, this.#cursor + distance)]
    this.#selectedPrefix = row?.prefix ?? this.#selectedPrefix
  }

  #open(): void {
    const prefix = this.#report?.prefixes[this.#cursor]?.prefix
    if (this.#page !== 'tables' || prefix === undefined || prefix.equals(this.#prefix)) return
    this.#openedPrefixes.push(prefix)
    this.#discardWrites()
  }

  #goBack(): void {
    if (this.#page !== 'tables') this.#page = 'tables'
    else if (this.#openedPrefixes.length > 0) {
      this.#selectedPrefix = this.#openedPrefixes.pop()
      this.#discardWrites()
    }
  }

  /**
   * Starts afresh for another prefix, without a filter or a pause. The members' figures do not
   * depend on the prefix, so they stay.
   */
  #discardWrites(): void {
    this.#filter = ''
    this.#pausedActivities = undefined
    this.#activities = this.#activities.map(withoutWrites)
    this.#updateReport()
  }

  #updateReport(): void {
    const total = sumActivities(this.#pausedActivities ?? this.#activities)
    const text = this.#filter.toLowerCase()
    // A filter also finds the prefixes that are written too little to be listed without it.
    const limit = text === '' ? prefixCountMax : Infinity
    const ranking = { ...this.#ranking, order: this.#order, limit }
    this.#report = total && buildReport(this.#ctx, total, ranking)
    if (this.#report === undefined || text === '') return
    const matches = this.#report.prefixes.filter(
      ({ prefix }) => prefix !== undefined && displayText(prefix).toLowerCase().includes(text),
    )
    this.#report = { ...this.#report, prefixes: matches }
  }

  async #suspend(): Promise<void> {
    this.#isSuspended = true
    this.#terminal.release()
    await this.#deps.suspend()
    this.#isSuspended = false
    if (!this.#stop.signal.aborted) this.#terminal.acquire()
  }

  #redraw(): void {
    if (!this.#isSuspended) this.#terminal.clear()
    this.#draw()
  }

  #draw(): void {
    if (this.#isSuspended || this.#stop.signal.aborted) return
    const state = {
      size: this.#deps.size(),
      prefix: this.#prefix,
      order: this.#order,
      hex: this.#ctx.globals.hex,
      activities: this.#pausedActivities ?? this.#activities,
      report: this.#report,
      cursor: this.#cursor,
      clusterName: this.#clusterName,
      page: this.#page,
      filter: this.#filter,
      isEditingFilter: this.#isEditingFilter,
      isPaused: this.#pausedActivities !== undefined,
    }
    this.#terminal.draw(renderScreen(state, this.#deps.paint))
  }
}

/** Returns the period as if no keys had been watched in it. */
const withoutWrites = (activity: Activity): Activity => ({
  ...activity,
  isWatchStalled: false,
  unwatchedMs: 0,
  readableRanges: undefined,
  writes: {
    tally: new WriteTally(),
    durationMs: 0,
    delayMs: 0,
    hasSkipped: false,
    isInterrupted: false,
    error: undefined,
  },
})

/** Returns a promise that `finish` resolves, and that an error in a `guarded` handler rejects. */
function createCompletion() {
  let finish = (): void => {}
  let fail = (_error: unknown): void => {}
  const promise = new Promise<void>((resolve, reject) => {
    finish = () => resolve()
    fail = reject
  })
  const guarded = (handler: () => unknown): void => void (async () => handler())().catch(fail)
  return { promise, finish, guarded }
}
