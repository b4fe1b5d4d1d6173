// This module declares how commands and stages use conditions. `selection/row-query.ts` implements
// them, and is loaded lazily.
import type { Column } from './column.js'

/** The conditions and the fields of values, for one run of a command. */
export interface RowQuery {
  readonly hasConditions: boolean
  readonly isLiteral: boolean
  /** Returns the column for a name such as `value.host` or `key.1`, or else undefined. */
  findField<Row>(
    offered: readonly Column<Row>[],
    name: string,
    use?: FieldUse,
  ): Column<Row> | undefined
  /** Adds `describeUnreadable` to a column of whole values. */
  observeEncryption<Row>(column: Column<Row>): Column<Row>
  /** Returns the filter for rows with these columns. With `'none'`, every row matches. */
  createFilter<Row>(comparable: readonly Column<Row>[] | 'none'): RowFilter<Row>
  addUnjudged(rows: UnjudgedRows): void
  /** Forgets the rows that were counted, for a command that reads them again. */
  restartCounts(): void
  /** These two warn once of what the rows so far have shown, unless it was refused. */
  warnOfMistakes(): void
  warnOfUnjudged(): void
  /** Throws if the rows show that a condition was meant otherwise. More may come, unless final. */
  refuseMistyped(options: { isFinal: boolean }): void
  refuseUnjudged(): void
  /** Returns why the rows fail --require, if they do. */
  describeUnmet(): string | undefined
}

export interface FieldUse {
  /** Whether a final `.*` stands for all fields. */
  readonly expandsStar?: boolean
  /** Whether the line may check that no value has the field any longer, as `FIELD!=` does. */
  readonly mayBeGone?: boolean
}

/** What the rows show about a field or a condition. */
export interface Finding {
  readonly text: string
  /**
   * A check or a deletion refuses a `likelyMistake`, and so does --strict. Every command refuses
   * the last three at its end, and one that waits refuses `refusedAtOnce` earlier. --literal
   * accepts all except `impossible`.
   */
  readonly severity: 'warning' | 'likelyMistake' | 'refused' | 'refusedAtOnce' | 'impossible'
}

/** Whether a row meets a condition, or else the `UnjudgedRows.reason` why that is unknown. */
export type Verdict = boolean | string

/** Rows that a condition, a group or an order could not judge. */
export interface UnjudgedRows {
  readonly count: number
  /** The key of the first, if the rows have keys. */
  readonly key: Uint8Array | undefined
  /** It continues a sentence about the first, as in `has text in value.n`. It shows no value. */
  readonly reason: string
  /** For a group or an order: whether it could judge any row. */
  readonly areOthersJudged?: boolean
}

export interface RowFilter<Row> {
  /** The columns that the conditions compare. */
  readonly columns: readonly Column<Row>[]
  /** Returns whether a column has a condition with `<` or `>`. */
  hasComparison(name: string): boolean
  /**
   * Returns whether a row is to be printed, and counts it for the exit code. Call it once for each
   * row, and before the columns read a row whose object is reused, since fields are cached.
   */
  matches(row: Row): boolean
  /** Applies only --where, and counts nothing. */
  judge(row: Row): Verdict
  /** After `judge()` has excluded a row: returns what it has, such as `value.state=running`. */
  describeMismatch(row: Row): string
}
