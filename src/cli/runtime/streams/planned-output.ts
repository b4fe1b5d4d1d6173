// `PlannedOutput` has all that is decided before a row is printed: the plan, the terminal, and the
// settings of the formats. Each is made at its first use, so that an invalid variable breaks only
// what depends on it, and so that the code for colors, --decode and --where is loaded lazily.

import { once } from '../../../platform/once.js'
import { argToBytes } from '../../command-line/arguments/argument.js'
import type { DecodeFlags } from '../../command-line/flags/decode-flags.js'
import type { GlobalOptions } from '../../command-line/flags/global-flags.js'
import type { DeclaredRows } from '../../command-line/flags/row-flags.js'
import type { Audience } from '../../output/audience.js'
import type { Column } from '../../output/columns/column.js'
import type { RowQuery } from '../../output/columns/query-types.js'
import type { OutputFormat } from '../../output/format-traits.js'
import type { Notice } from '../../output/notice.js'
import {
  type DeclaredColumns,
  hasCheckFlag,
  hasRowFlags,
  type OutputFlags,
  type OutputPlan,
  planOutput,
  throwIfRefused,
} from '../../output/plan.js'
import type { FormatSettings } from '../../output/result.js'
import { withoutTitle } from '../../output/selection/column-titles.js'
import type { RowQueryOptions } from '../../output/selection/row-query.js'
import { type RowSelection, selectRows } from '../../output/selection/select-rows.js'
import { SelectionError } from '../../output/selection/selection-error.js'
import { loadPaint } from '../../output/text/colors.js'
import type { ValueDecoder } from '../../output/text/decode.js'
import { isTsctl, shouldUseColor, tableWidth, terminalWidth } from './appearance.js'
import type { Io, OutputState } from './io.js'

export interface OutputDeps {
  readonly flags: OutputFlags
  readonly audience: Audience
  readonly output: OutputState
  readonly isTsctlOnly: boolean | undefined
  loadRows(): Promise<DeclaredRows | undefined>
  globals(): GlobalOptions
  mistake(text: string): void
}

export class PlannedOutput {
  protected readonly io: Io
  protected readonly deps: OutputDeps
  /** A notice describes the output, so it is held until that has been written. */
  readonly #notices: Notice[] = []
  readonly #mistakes: string[] = []
  #declared: DeclaredColumns | undefined
  #plan: OutputPlan | undefined
  #query: RowQuery | undefined

  constructor(io: Io, deps: OutputDeps) {
    this.io = io
    this.deps = deps
  }

  /** Throws if the command cannot honor the flags for rows. Call it before all other members. */
  async checkRowFlags(argv: readonly string[]): Promise<void> {
    this.#declared = hasRowFlags(this.deps.flags) ? await this.#loadDeclared() : undefined
    if (this.#declared === undefined) return
    const { printable, comparable, printsAllColumns } = this.#declared
    const { refuseSplitColumns } = await import('../../command-line/flags/split-columns.js')
    refuseSplitColumns(printable, argv)
    const settings = await this.settings()
    throwIfRefused(this.plan, 'beforeNames')
    const ignoresNames = printsAllColumns && !this.deps.flags.explicitFlags.has('columns')
    const named = ignoresNames ? { ...settings, columns: [] } : settings
    const { columns } = selectRows(printable, named, comparable)
    const expanded = columns.find(({ expand }) => expand)
    if (expanded && (this.#declared.followsChanges || settings.isGrouped)) {
      const user = settings.isGrouped ? '--count-by' : 'a command that keeps running'
      throw new SelectionError(`${user} cannot expand ${expanded.name}; name the fields`)
    }
    if (settings.isGrouped)
      (await import('../../output/selection/row-groups.js')).checkGroups(columns, settings)
    throwIfRefused(this.plan, 'afterNames')
    this.printNotices()
  }

  get plan(): OutputPlan {
    this.#plan ??= planOutput({ ...this.deps.globals(), ...this.deps.flags }, this.#declared)
    return this.#plan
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
    return tableWidth(this.deps.globals(), this.io)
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
    const declared = columns?.length || query ? await this.#loadDeclared() : undefined
    if (declared === undefined) return new Set()
    const { prints, compares } = await this.selectRows(declared.printable, declared.comparable)
    const names = declared.printable.map(({ name }) => name)
    return new Set(names.filter((name) => compares(name) || (columns?.length && prints(name))))
  }

  /** Prints the warnings about fields and conditions now. A command that may never end calls it. */
  reportOnRows(options: { reportMistake?(text: string): void; awaitsRows?: boolean } = {}): void {
    // After `| head`, a field may be in the rows that were not read.
    if (!this.deps.output.writer.isReaderGone()) this.#query?.warnOfMistakes()
    if (!options.awaitsRows) this.#query?.warnOfUnjudged()
    this.printNotices(options.reportMistake)
  }

  /** Warns now of the rows that could not be judged, for a command that waits for more rows. */
  reportUnjudgedRows(): void {
    this.#query?.warnOfUnjudged()
    this.printNotices()
  }

  /** It is undefined until the settings are loaded, and for a line that does not need one. */
  get query(): RowQuery | undefined {
    return this.#query
  }

  /** Whether the exit code is a result that the caller has requested. */
  get isCheck(): boolean {
    return hasCheckFlag(this.deps.flags.values) || this.#declared?.isCheck === true
  }

  /** A script trusts a count as it does the exit code of a check. */
  get refusesLikelyMistakes(): boolean {
    return this.isCheck || this.deps.flags.values.countOnly === true
  }

  /** Call it after the last row. Neither 0 nor 7 may come from rows that were misjudged. */
  refuseDoubtfulResult(): void {
    if (this.isCheck || !this.deps.output.writer.isReaderGone())
      this.#query?.refuseMistyped({ isFinal: true })
    this.#query?.refuseUnjudged()
  }

  /** For a full screen, which escapes and draws its own lines. Other commands write spans. */
  readonly loadPaint = once(() => loadPaint(this.#hasColors))

  /** Returns the decoder for --decode, or undefined. Its keys are read once, so a pipe works. */
  readonly loadDecoder = once(async (): Promise<ValueDecoder | undefined> => {
    const { flags } = this.deps
    if (flags.values.decode !== true) return undefined
    const { loadValueDecoder } = await import('../../command-line/flags/decode-flags.js')
    const deps = { files: this.io.files, isTerminal: this.isTerminal }
    return loadValueDecoder(deps, flags.values as DecodeFlags)
  })

  async #loadDeclared(): Promise<DeclaredColumns | undefined> {
    const rows = await this.deps.loadRows()
    return rows && (await import('../../command-line/flags/row-flags.js')).loadDeclaredColumns(rows)
  }

  get #hasColors(): boolean {
    const { io, deps } = this
    const { color } = deps.globals()
    return shouldUseColor(io, { stream: io.stdout, color, isTsctlOnly: deps.isTsctlOnly })
  }

  protected readonly settings = once(async (): Promise<FormatSettings> => {
    const { hex, tableStyle } = this.deps.globals()
    const { columns, isGrouped, sortField: field, direction } = this.plan
    const words = (!isGrouped && this.deps.flags.sorting?.words) || []
    const decoder = await this.loadDecoder()
    this.#query = await this.#loadQuery(decoder)
    return {
      hex,
      tableStyle,
      color: this.#hasColors,
      paint: await this.loadPaint(),
      isTerminal: this.isTerminal,
      width: this.tableWidth,
      isOnScreen: this.deps.audience.gets('screenDetail'),
      imitatesEtcdctl: !isTsctl(this.io),
      columns,
      isGrouped,
      sort:
        field === undefined ? undefined : { field, isDescending: direction === 'descend', words },
      query: this.#query,
      onNotice: (notice) => this.#notices.push(notice),
      ...(decoder && { decode: decoder.decode, decodedText: decoder.renderText }),
    }
  })

  /** Fields are read from decoded values even without --decode, which only adds its keys. */
  async #loadQuery(decoder: ValueDecoder | undefined): Promise<RowQuery | undefined> {
    const { columns, conditions, requirements, isGrouped, sortField } = this.plan
    const isNeeded = conditions.length + requirements.length > 0 || isGrouped || sortField
    if (!isNeeded && !columns.some((name) => /[.[]/.test(name))) return undefined
    const { loadRowQuery } = await import('../../output/selection/row-query.js')
    const { literal, allowUnjudged, separator } = this.deps.flags.values
    const { followsChanges, printable } = this.#declared ?? {}
    const options: RowQueryOptions = {
      conditions: conditions.map(argToBytes),
      requirements: requirements.map(argToBytes),
      // A fixed `now` would grow stale, and a moving one would change results without an event.
      nowMs: followsChanges ? undefined : this.io.clock.wall(),
      decode: decoder?.decode,
      separator: typeof separator === 'string' && separator ? argToBytes(separator) : undefined,
      purpose: this.refusesLikelyMistakes ? 'check' : 'report',
      isLiteral: literal === true,
      // A command that prints changes for as long as it runs has no end at which to fail.
      allowsUnjudged: allowUnjudged === true || Boolean(followsChanges && printable?.length),
      onWarning: (text, { isMistake }) =>
        isMistake ? this.#mistakes.push(text) : this.#notices.push({ kind: 'warning', text }),
    }
    return loadRowQuery(options, [...columns.map(withoutTitle), ...(sortField?.split(',') ?? [])])
  }

  protected get hasNotices(): boolean {
    return this.#notices.length > 0 || this.#mistakes.length > 0
  }

  protected printNotices(reportMistake = this.deps.mistake): void {
    // A watch calls this for every response.
    if (!this.hasNotices) return
    for (const notice of this.#notices.splice(0)) this.deps.output.notify(notice)
    for (const text of this.#mistakes.splice(0)) reportMistake(text)
  }
}
