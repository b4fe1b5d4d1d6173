// `PlannedOutput` is the part of `ctx.out` that prints no data: what the line has decided about
// rows, the terminal, the settings of the formats, and the notices that describe the output.

import { once } from '../../../platform/once.js'
import type { Invocation } from '../../command-line/invocation.js'
import type { Column } from '../../output/columns/column.js'
import type { RowQuery } from '../../output/columns/query-types.js'
import type { OutputFormat } from '../../output/format-traits.js'
import type { OutputPlan } from '../../output/plan.js'
import type { FormatSettings } from '../../output/result.js'
import { type RowSelection, selectRows } from '../../output/selection/select-rows.js'
import { loadPaint } from '../../output/text/colors.js'
import type { ValueDecoder } from '../../output/text/decode.js'
import { isTsctl, shouldUseColor, tableWidth, terminalWidth } from './appearance.js'
import type { Io, OutputState } from './io.js'

interface OutputDeps
  extends Pick<Invocation, 'rows' | 'pending' | 'settings' | 'audience' | 'isTsctlOnly'> {
  readonly output: OutputState
  mistake(text: string): void
}

export class PlannedOutput {
  protected readonly io: Io
  protected readonly deps: OutputDeps

  constructor(io: Io, deps: OutputDeps) {
    this.io = io
    this.deps = deps
  }

  get plan(): OutputPlan {
    return this.deps.rows.plan
  }

  get format(): OutputFormat {
    return this.plan.format
  }

  /** Whether standard output is a terminal, even one that reports no width. */
  get isTerminal(): boolean {
    return this.io.stdout.isTTY === true
  }

  /** It is undefined without a terminal, or if the output must match etcdctl's at any width. */
  get terminalWidth(): number | undefined {
    return terminalWidth(this.io)
  }

  /** The width that a table must fit: that of --width, or else `terminalWidth`. */
  get tableWidth(): number | undefined {
    return tableWidth(this.deps.settings().options, this.io)
  }

  /**
   * Returns what --columns and --where select, for a command that reads only what they use, or
   * that needs the matching rows itself. --where compares `comparable`, by default `columns`.
   */
  async selectRows<Row>(
    columns: readonly Column<Row>[],
    comparable?: readonly Column<Row>[],
  ): Promise<RowSelection<Row>> {
    return selectRows(columns, await this.settings(), comparable)
  }

  /** Returns the declared columns that --columns, --where or --sort-by names. */
  async namedColumns(): Promise<ReadonlySet<string>> {
    const { columns, query } = await this.settings()
    const declared = columns?.length || query ? await this.deps.rows.loadDeclared() : undefined
    if (declared === undefined) return new Set()
    const { prints, compares } = await this.selectRows(declared.printable, declared.comparable)
    const names = declared.printable.map(({ name }) => name)
    return new Set(names.filter((name) => compares(name) || (columns?.length && prints(name))))
  }

  /** Prints the warnings about fields and conditions now. A command that may never end calls it. */
  reportOnRows(options: { reportMistake?(text: string): void; awaitsRows?: boolean } = {}): void {
    // After `| head`, a field may be in the rows that were not read.
    if (!this.deps.output.writer.isReaderGone()) this.query?.warnOfMistakes()
    if (!options.awaitsRows) this.query?.warnOfUnjudged()
    this.printNotices(options.reportMistake)
  }

  /** Warns now of the rows that could not be judged, for a command that waits for more rows. */
  reportUnjudgedRows(): void {
    this.query?.warnOfUnjudged()
    this.printNotices()
  }

  get query(): RowQuery | undefined {
    return this.deps.rows.query
  }

  get isCheck(): boolean {
    return this.deps.rows.isCheck
  }

  get refusesLikelyMistakes(): boolean {
    return this.deps.rows.refusesLikelyMistakes
  }

  loadDecoder(): Promise<ValueDecoder | undefined> {
    return this.deps.rows.loadDecoder()
  }

  /** Call it after the last row. Neither 0 nor 7 may come from rows that were misjudged. */
  refuseDoubtfulResult(): void {
    if (this.isCheck || !this.deps.output.writer.isReaderGone())
      this.query?.refuseMistyped({ isFinal: true })
    this.query?.refuseUnjudged()
  }

  /** For a full screen, which escapes and draws its own lines. Other commands write spans. */
  readonly loadPaint = once(() => loadPaint(this.#hasColors))

  get #hasColors(): boolean {
    const { io, deps } = this
    const { color } = deps.settings().options
    return shouldUseColor(io, { stream: io.stdout, color, isTsctlOnly: deps.isTsctlOnly })
  }

  protected readonly settings = once(async (): Promise<FormatSettings> => {
    const { hex, tableStyle } = this.deps.settings().options
    const decoder = await this.loadDecoder()
    return {
      ...(await this.deps.rows.loadSelection()),
      hex,
      tableStyle,
      color: this.#hasColors,
      paint: await this.loadPaint(),
      isTerminal: this.isTerminal,
      width: this.tableWidth,
      isOnScreen: this.deps.audience.gets('screenDetail'),
      imitatesEtcdctl: !isTsctl(this.io),
      ...(decoder && { decode: decoder.decode, decodedText: decoder.renderText }),
    }
  })

  protected get hasNotices(): boolean {
    const { notices, mistakes } = this.deps.pending
    return notices.length > 0 || mistakes.length > 0
  }

  printNotices(reportMistake = this.deps.mistake): void {
    // A watch calls this for every response.
    if (!this.hasNotices) return
    const { notices, mistakes } = this.deps.pending
    for (const notice of notices.splice(0)) this.deps.output.notify(notice)
    for (const text of mistakes.splice(0)) reportMistake(text)
  }
}
