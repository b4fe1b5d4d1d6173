// `PlannedRows` has what a command line says about rows: the plan, the conditions and the decoder.
// Each is made at its first use, so that an invalid variable breaks only what depends on it, and so
// that the code for --decode and --where is loaded lazily.

import type { Files } from '../../platform/files/files.js'
import { once } from '../../platform/once.js'
import type { Clock } from '../../platform/time/clock.js'
import type { RowQuery } from '../output/columns/query-types.js'
import type { Notice } from '../output/notice.js'
import {
  type DeclaredColumns,
  hasCheckFlag,
  hasRowFlags,
  type OutputFlags,
  type OutputPlan,
  planOutput,
  throwIfRefused,
} from '../output/plan.js'
import { withoutTitle } from '../output/selection/column-titles.js'
import type { RowQueryOptions } from '../output/selection/row-query.js'
import { type SelectionSettings, selectRows } from '../output/selection/select-rows.js'
import { SelectionError } from '../output/selection/selection-error.js'
import type { ValueDecoder } from '../output/text/decode.js'
import { argToBytes } from './arguments/argument.js'
import type { DecodeFlags } from './flags/decode-flags.js'
import type { Settings } from './flags/global-flags.js'
import type { DeclaredRows } from './flags/row-flags.js'

/** The messages that are held until the command begins, or until the rows that they describe. */
export interface PendingNotices {
  readonly notices: Notice[]
  /** The likely mistakes, which --strict turns into an error. */
  readonly mistakes: string[]
}

interface PlannedRowsDeps {
  readonly flags: OutputFlags
  readonly host: {
    readonly files: Files
    readonly clock: Clock
    readonly stdout: { readonly isTTY?: boolean }
  }
  readonly pending: PendingNotices
  loadRows(): Promise<DeclaredRows | undefined>
  settings(): Settings
}

export class PlannedRows {
  readonly #deps: PlannedRowsDeps
  /** It is undefined unless the line has a flag for rows. */
  #declared: DeclaredColumns | undefined
  #plan: OutputPlan | undefined
  #query: RowQuery | undefined

  private constructor(deps: PlannedRowsDeps) {
    this.#deps = deps
  }

  static async load(deps: PlannedRowsDeps): Promise<PlannedRows> {
    const rows = new PlannedRows(deps)
    if (hasRowFlags(deps.flags)) rows.#declared = await rows.loadDeclared()
    return rows
  }

  /** Throws if the command cannot honor the flags for rows. */
  async check(argv: readonly string[]): Promise<void> {
    if (this.#declared === undefined) return
    const { printable, comparable, printsAllColumns } = this.#declared
    const { refuseSplitColumns } = await import('./flags/split-columns.js')
    refuseSplitColumns(printable, argv)
    const settings = await this.loadSelection()
    throwIfRefused(this.plan, 'beforeNames')
    const ignoresNames = printsAllColumns && !this.#deps.flags.explicitFlags.has('columns')
    const named = ignoresNames ? { ...settings, columns: [] } : settings
    const { columns } = selectRows(printable, named, comparable)
    const expanded = columns.find(({ expand }) => expand)
    if (expanded && (this.#declared.followsChanges || settings.isGrouped)) {
      const user = settings.isGrouped ? '--count-by' : 'a command that keeps running'
      throw new SelectionError(`${user} cannot expand ${expanded.name}; name the fields`)
    }
    if (settings.isGrouped)
      (await import('../output/selection/row-groups.js')).checkGroups(columns, settings)
    throwIfRefused(this.plan, 'afterNames')
  }

  get plan(): OutputPlan {
    const { settings, flags } = this.#deps
    this.#plan ??= planOutput({ ...settings().options, ...flags }, this.#declared)
    return this.#plan
  }

  /** It is undefined until the selection is loaded, and for a line that does not need one. */
  get query(): RowQuery | undefined {
    return this.#query
  }

  /** Whether the exit code is a result that the caller has requested. */
  get isCheck(): boolean {
    return hasCheckFlag(this.#deps.flags.values) || this.#declared?.isCheck === true
  }

  /** A script trusts a count as it does the exit code of a check. */
  get refusesLikelyMistakes(): boolean {
    return this.isCheck || this.#deps.flags.values.countOnly === true
  }

  /** Returns the decoder for --decode, or undefined. Its keys are read once, so a pipe works. */
  readonly loadDecoder = once(async (): Promise<ValueDecoder | undefined> => {
    const { flags, host } = this.#deps
    if (flags.values.decode !== true) return undefined
    const { loadValueDecoder } = await import('./flags/decode-flags.js')
    const deps = { files: host.files, isTerminal: host.stdout.isTTY === true }
    return loadValueDecoder(deps, flags.values as DecodeFlags)
  })

  async loadDeclared(): Promise<DeclaredColumns | undefined> {
    const rows = await this.#deps.loadRows()
    return rows && (await import('./flags/row-flags.js')).loadDeclaredColumns(rows)
  }

  readonly loadSelection = once(async (): Promise<SelectionSettings> => {
    const { columns, isGrouped, sortField: field, direction } = this.plan
    const words = (!isGrouped && this.#deps.flags.sorting?.words) || []
    this.#query = await this.#loadQuery(await this.loadDecoder())
    return {
      columns,
      isGrouped,
      sort:
        field === undefined ? undefined : { field, isDescending: direction === 'descend', words },
      query: this.#query,
      onNotice: (notice) => this.#deps.pending.notices.push(notice),
    }
  })

  /** Fields are read from decoded values even without --decode, which only adds its keys. */
  async #loadQuery(decoder: ValueDecoder | undefined): Promise<RowQuery | undefined> {
    const { columns, conditions, requirements, isGrouped, sortField } = this.plan
    const isNeeded = conditions.length + requirements.length > 0 || isGrouped || sortField
    if (!isNeeded && !columns.some((name) => /[.[]/.test(name))) return undefined
    const { loadRowQuery } = await import('../output/selection/row-query.js')
    const { flags, host, pending } = this.#deps
    const { literal, allowUnjudged, separator } = flags.values
    const { followsChanges, printable } = this.#declared ?? {}
    const options: RowQueryOptions = {
      conditions: conditions.map(argToBytes),
      requirements: requirements.map(argToBytes),
      // A fixed `now` would grow stale, and a moving one would change results without an event.
      nowMs: followsChanges ? undefined : host.clock.wall(),
      decode: decoder?.decode,
      separator: typeof separator === 'string' && separator ? argToBytes(separator) : undefined,
      purpose: this.refusesLikelyMistakes ? 'check' : 'report',
      isLiteral: literal === true,
      // A command that prints changes for as long as it runs has no end at which to fail.
      allowsUnjudged: allowUnjudged === true || Boolean(followsChanges && printable?.length),
      onWarning: (text, { isMistake }) =>
        isMistake ? pending.mistakes.push(text) : pending.notices.push({ kind: 'warning', text }),
    }
    return loadRowQuery(options, [...columns.map(withoutTitle), ...(sortField?.split(',') ?? [])])
  }
}
