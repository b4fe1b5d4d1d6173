// `planOutput()` decides once, from the command line and the command's declaration, how a run
// prints its rows. It does no I/O. The rows then pass through `stages.ts`.
import { type Column, defaultColumns } from './columns/column.js'
import {
  findFormat,
  formatsWith,
  jsonArrayFormat,
  type OutputFormat,
  scriptFormat,
} from './format-traits.js'
import { UnsupportedFormatError } from './result.js'
import { NoRowsError, SelectionError } from './selection/selection-error.js'

export type CountFlag = 'count-only' | 'exit-code' | 'expect-count'

/** How a command that prints a list takes --sort-by, --order and --limit. */
export interface SortDeclaration {
  /** The values of --sort-by that the command sorts by itself. They hide fields of those names. */
  readonly words?: readonly string[]
  /** The field or word for --order without --sort-by. By default, that is refused. */
  readonly defaultField?: string
  /** The flags that the command declares itself. It must also apply a --limit of its own. */
  readonly ownFlags?: readonly ('sort-by' | 'order' | 'limit')[]
}

/** The columns of the rows that a command declares. */
export interface DeclaredColumns {
  /** The columns that --columns may name. */
  readonly printable: readonly Column<never>[]
  /** The columns that --where may compare. */
  readonly comparable: readonly Column<never>[]
  /** Whether the simple format is a text, from which --where cannot remove rows. */
  readonly isSimpleText?: boolean | undefined
  /** Whether the rows are changes that arrive for as long as the command runs. */
  readonly followsChanges?: boolean | undefined
  /** Whether -w json prints these rows as an array, even without --columns. */
  readonly isJsonArray?: boolean | undefined
  /** Whether one of the command's own flags makes it a check, as --exit-code does. */
  readonly isCheck?: boolean | undefined
  /** Whether only the simple format applies --columns: see `printsAllColumns()`. */
  readonly printsAllColumns?: boolean
}

export interface OutputFlags {
  readonly explicitFlags: ReadonlySet<string>
  readonly values: Readonly<Record<string, unknown>>
  /** Those that the command has left to the plan. `get` has flags of its own with these names. */
  readonly countFlags: readonly CountFlag[]
  /** Whether --where applies to the printed rows. That of `del` selects what is deleted. */
  readonly filtersRows: boolean
  /** It is undefined if the command prints no list that ends. */
  readonly sorting?: SortDeclaration | undefined
}

interface OutputRequest extends OutputFlags {
  /** These two settings may also come from a variable or a context. */
  readonly writeOut: string
  readonly columns: readonly string[]
}

export interface OutputPlan {
  /** That of --write-out, unless --columns or --count-only has replaced it. */
  readonly format: OutputFormat
  /** The names of the columns to print. Without any, the default columns are printed. */
  readonly columns: readonly string[]
  /** Whether `columns` are the fields of --count-by, whose groups are the rows from then on. */
  readonly isGrouped: boolean
  /** The arguments of --where. */
  readonly conditions: readonly string[]
  /** The arguments of --require. The rows that fail them are the output. */
  readonly requirements: readonly string[]
  /** The field by which the stages sort. It is undefined for one of the command's own words. */
  readonly sortField: string | undefined
  /** It is undefined without --order. */
  readonly direction: Direction | undefined
  /** The number of first rows to print, or 0 for all. */
  readonly limit: number
  readonly isCountOnly: boolean
  /** Whether the command exits with 7 if no row is selected. */
  readonly needsRow: boolean
  /** The command exits with 7 unless this many rows are selected. */
  readonly expectedCount: number | undefined
  /** Whether responses skip the stages, and so can be printed from the bytes of the server. */
  readonly isRaw: boolean
  readonly refusal: { readonly moment: RefusalMoment; readonly error: Error } | undefined
}

/**
 * The first two precede the command, and lie around the check of the names in --columns and
 * --where. The last spares a command that never connects, and so may ignore its format.
 */
export type RefusalMoment = 'beforeNames' | 'afterNames' | 'beforeConnecting'

export const directions = ['ascend', 'descend'] as const
type Direction = (typeof directions)[number]

/** Returns the direction that a value of --order names. `asc` and `desc` are those of SQL. */
export const findDirection = (text: unknown): Direction | undefined =>
  findWord(directions, text) ?? findWord(directions, `${text}end`)

type RowFlags = Pick<
  OutputPlan,
  'conditions' | 'requirements' | 'isGrouped' | 'sortField' | 'limit'
>

/** Returns whether a flag makes the exit code the result that the caller has requested. */
export const hasCheckFlag = ({ exitCode, expectCount, require }: OutputFlags['values']): boolean =>
  exitCode === true || (expectCount ?? require) !== undefined

export const hasRowFlags = (flags: OutputFlags): boolean =>
  flags.explicitFlags.has('columns') ||
  findRowFlag(readRowFlags(flags)) !== undefined ||
  lacksSortField(flags)

/** Returns the name of a flag that removes or reorders rows, if there is one. */
export function findRowFlag(flags: RowFlags): string | undefined {
  const { conditions, requirements, sortField, limit } = flags
  if (flags.isGrouped) return '--count-by'
  if (requirements.length > 0) return '--require'
  if (conditions.length > 0) return '--where'
  if (sortField !== undefined) return '--sort-by'
  return limit > 0 ? '--limit' : undefined
}

function readRowFlags({ values, filtersRows, sorting }: OutputFlags): RowFlags {
  const { where, require, countBy, sortBy, order, limit } = values
  const conditions = filtersRows && Array.isArray(where) ? where : []
  const isGrouped = Array.isArray(countBy)
  const selection = { conditions, requirements: Array.isArray(require) ? require : [], isGrouped }
  if (sorting === undefined) return { ...selection, sortField: undefined, limit: 0 }
  const { ownFlags = [] } = sorting
  const { words = [], defaultField }: SortDeclaration = isGrouped
    ? { defaultField: 'count' }
    : sorting
  const name = sortBy || (order && defaultField)
  const isField = typeof name === 'string' && name !== '' && !findWord(words, name)
  return {
    ...selection,
    sortField: isField ? name : undefined,
    limit: typeof limit === 'number' && !ownFlags.includes('limit') ? limit : 0,
  }
}

/** Returns the one of `words` that a value of --sort-by or --order is, in any letter case. */
export const findWord = <Word extends string>(
  words: readonly Word[],
  text: unknown,
): Word | undefined =>
  typeof text === 'string'
    ? words.find((word) => word.toUpperCase() === text.toUpperCase())
    : undefined

/** `declared` is needed only if `hasRowFlags()`, and is undefined for a command without rows. */
export function planOutput(request: OutputRequest, declared?: DeclaredColumns): OutputPlan {
  const { values, countFlags } = request
  const requested = findFormat(request.writeOut)
  const rowFlags = readRowFlags(request)
  const rowFlag = findRowFlag(rowFlags)
  const direction = request.sorting && findDirection(values.order)
  const isCountOnly = values.countOnly === true && countFlags.includes('count-only')
  const needsRow = values.exitCode === true && countFlags.includes('exit-code')
  const { expectCount } = values
  const isExpected = typeof expectCount === 'number' && countFlags.includes('expect-count')
  const isTested = needsRow || isExpected || rowFlags.requirements.length > 0
  const columns = isCountOnly ? [] : chooseColumns(request, { requested, isTested }, declared)
  const replacesText = isCountOnly || (requested.isText && columns.length > 0)
  const format = replacesText
    ? scriptFormat(isCountOnly ? 'count' : 'tab-separated')
    : requested.hasArrayForm && printsArray(request, declared, columns)
      ? jsonArrayFormat
      : requested
  const hasRows = declared !== undefined && declared.printable.length > 0
  const isRaw = !(format.hasColumns || isTested || (hasRows && rowFlag !== undefined))
  const counting = { isCountOnly, needsRow, expectedCount: isExpected ? expectCount : undefined }
  const plan = { format, columns, ...rowFlags, direction, ...counting, isRaw }
  const isSimpleText = declared?.isSimpleText === true
  const facts = {
    ...plan,
    requested,
    hasRows,
    isSimpleText,
    isList: request.sorting !== undefined,
    rowFlag,
    lacksSortField: lacksSortField(request),
  }
  const rule = refusalRules.find(({ applies }) => applies(facts))
  return { ...plan, refusal: rule && { moment: rule.moment, error: rule.error(facts) } }
}

/** Only named columns may change the shape of the JSON that scripts read. */
const printsArray = (
  { sorting }: OutputFlags,
  declared: DeclaredColumns | undefined,
  columns: readonly string[],
): boolean => declared?.isJsonArray === true || (sorting !== undefined && columns.length > 0)

const lacksSortField = ({ values, sorting }: OutputFlags): boolean =>
  sorting !== undefined && values.order !== undefined && !(values.sortBy || sorting.defaultField)

/** Returns the plan of a command line that has nothing but this --write-out. */
export function planFormat(writeOut: string): OutputPlan {
  const flags = { explicitFlags: new Set<string>(), values: {}, countFlags: [], filtersRows: false }
  return planOutput({ ...flags, writeOut, columns: [] })
}

function chooseColumns(
  { explicitFlags, columns, values: { countBy } }: OutputRequest,
  { requested, isTested }: { requested: OutputFormat; isTested: boolean },
  declared: DeclaredColumns | undefined,
): readonly string[] {
  if (Array.isArray(countBy)) return countBy
  // A value from ETCDCTL_COLUMNS or a context may be meant for other commands, so only the formats
  // that always print columns apply it.
  if (columns.length > 0 && (explicitFlags.has('columns') || requested.hasColumns)) return columns
  // A script that tests the exit code gets the selected rows in place of a text.
  const needsColumns = declared?.isSimpleText && requested.isText && isTested
  return needsColumns ? defaultColumns(declared.printable).map(({ name }) => name) : []
}

interface Facts extends Omit<OutputPlan, 'refusal'> {
  readonly requested: OutputFormat
  readonly hasRows: boolean
  readonly isSimpleText: boolean
  /** Whether the command prints a list that ends. */
  readonly isList: boolean
  /** The result of `findRowFlag()`. */
  readonly rowFlag: string | undefined
  readonly lacksSortField: boolean
}

interface RefusalRule {
  readonly moment: RefusalMoment
  applies(facts: Facts): boolean
  error(facts: Facts): Error
}

/** The first rule that applies refuses the command line. */
const refusalRules: readonly RefusalRule[] = [
  {
    moment: 'beforeNames',
    applies: (facts) => facts.lacksSortField,
    error: () => new SelectionError('--order needs --sort-by FIELD'),
  },
  {
    moment: 'beforeNames',
    applies({ hasRows, format, columns, rowFlag, isSimpleText }) {
      // Any format can omit the last rows, unless the response is not a list of them.
      const needsFields = rowFlag !== undefined && (rowFlag !== '--limit' || isSimpleText)
      return hasRows && !format.isSelectable && (columns.length > 0 || needsFields)
    },
    error: unselectableError,
  },
  {
    moment: 'afterNames',
    applies: ({ isSimpleText, format, rowFlag }) =>
      isSimpleText && format.isText && rowFlag !== undefined,
    error({ rowFlag }) {
      const effect = `${rowFlag} ${rowFlag === '--sort-by' ? 'sorts' : 'selects'} rows`
      const advice = 'add --columns, or use -w table'
      return new UnsupportedFormatError(`${effect}, but this command prints text; ${advice}`)
    },
  },
  {
    moment: 'beforeConnecting',
    applies: ({ hasRows, format, columns }) =>
      !hasRows && format.replacesText && columns.length > 0,
    error: () => new NoRowsError(),
  },
  {
    moment: 'beforeConnecting',
    applies: ({ format, columns }) => !format.isSelectable && columns.length > 0,
    error: unselectableError,
  },
  {
    moment: 'beforeConnecting',
    applies: ({ requested }) => !requested.isKnown,
    error: ({ requested }) => UnsupportedFormatError.unknownName(requested.name),
  },
]

function unselectableError({ format, columns, isGrouped, rowFlag, isList }: Facts): Error {
  const flag = columns.length > 0 && !isGrouped ? '--columns' : rowFlag
  const problem = `${flag} does not work with the format`
  const names = formatsWith('isSelectable').toSorted().join(', ')
  const advice = `${format.hasArrayForm && isList ? 'add --columns, or ' : ''}use one of: ${names}`
  return new UnsupportedFormatError(`${problem} ${format.name}; ${advice}`)
}

export function throwIfRefused({ refusal }: OutputPlan, moment: RefusalMoment): void {
  if (refusal?.moment === moment) throw refusal.error
}
