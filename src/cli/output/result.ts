// This module defines `Result`, the outcome of a command, and `Format`, which prints it.
//
// A result holds the server's response, plus anything that the output needs and the response lacks,
// such as a name as the user typed it, or an ID. A format converts a result to bytes and does no
// I/O. Keys and values stay bytes in a result; each format decides how to write them.

import type {
  SnapshotHashKv,
  SnapshotReport,
  SnapshotStatus,
} from '../../data/snapshot/public-api.js'
import { OperatingError } from '../../platform/operating-error.js'
import type * as rpc from '../../protocol/etcd/gen/rpc.js'
import { quoteGoString } from '../../protocol/etcd/quote.js'
import type { ValueComparer } from './changes/value-change.js'
import type { Column } from './columns/column.js'
import type { RowQuery } from './columns/query-types.js'
import type { Decode } from './columns/value.js'
import { formatNames } from './format-traits.js'
import type { Notice } from './notice.js'
import type { OutputBuffer, ValueRenderer } from './output-buffer.js'
import type { Paint, StyledText } from './text/colors.js'

/**
 * Everything that a command can print through a format. IDs are decimal strings, as in the protobuf
 * messages.
 */
export type Result =
  | { kind: 'put'; response: rpc.PutResponse }
  /** `lock` and `elect` also use this kind to print their key. */
  | ({ kind: 'get'; response: rpc.RangeResponse } & Partial<RangeOptions>)
  | { kind: 'del'; response: rpc.DeleteRangeResponse }
  | { kind: 'txn'; response: rpc.TxnResponse }
  /**
   * One response of a watch stream, which may be a progress notification. `withPrevious` is whether
   * previous values were requested.
   */
  | {
      kind: 'watch'
      response: rpc.WatchResponse
      withPrevious?: boolean | undefined
      comparer?: ValueComparer | undefined
      /**
       * The time at which the response was received. `at` is in milliseconds since the Unix epoch,
       * and `text` is its human-readable form.
       */
      time?: { at: number; text: string }
    }
  | { kind: 'leaseGrant'; response: rpc.LeaseGrantResponse }
  | { kind: 'leaseRevoke'; response: rpc.LeaseRevokeResponse; leaseId: string }
  | { kind: 'leaseKeepAlive'; response: rpc.LeaseKeepAliveResponse }
  /**
   * The keep-alive stream has ended. The simple format prints a line, and the other formats print
   * nothing.
   */
  | { kind: 'leaseKeepAliveEnd'; leaseId: string }
  | { kind: 'leaseTimeToLive'; response: rpc.LeaseTimeToLiveResponse; withKeys: boolean }
  /** `details` has the state of each lease by its ID, if a column needs it. */
  | {
      kind: 'leaseList'
      response: rpc.LeaseLeasesResponse
      details?: ReadonlyMap<string, rpc.LeaseTimeToLiveResponse> | undefined
      /** Whether the remaining time and the first keys are among the default columns. */
      showsDetails?: boolean
      /** Whether the rows are sorted, and times have units. */
      isTerminalTable?: boolean
    }
  | { kind: 'memberList'; response: rpc.MemberListResponse }
  /**
   * `name` and `peerUrls` (the flag's value) are as the user typed them. The simple format prints
   * them as settings for the new member.
   */
  | {
      kind: 'memberAdd'
      response: rpc.MemberAddResponse
      name: string
      peerUrls: string
      /** Whether --if-absent has found the member, so that nothing was added. */
      wasPresent?: boolean
    }
  /** `memberId` is undefined if --if-present has found no member, so that nothing was removed. */
  | { kind: 'memberRemove'; response: rpc.MemberRemoveResponse; memberId: string | undefined }
  | { kind: 'memberUpdate'; response: rpc.MemberUpdateResponse; memberId: string }
  | { kind: 'memberPromote'; response: rpc.MemberPromoteResponse; memberId: string }
  /** The rows are in the order in which the responses arrived. */
  | { kind: 'endpointHealth'; rows: readonly EndpointHealth[] }
  | {
      kind: 'endpointStatus'
      rows: readonly EndpointResponse<rpc.StatusResponse>[]
      /** Whether to print only the columns that etcdctl 3.4 and 3.5 have. */
      hasLegacyColumns?: boolean
    }
  | { kind: 'endpointHashKv'; rows: readonly EndpointResponse<rpc.HashKVResponse>[] }
  | { kind: 'moveLeader'; response: rpc.MoveLeaderResponse; fromId: string; toId: string }
  | { kind: 'downgrade'; response: rpc.DowngradeResponse; action: 'validate' | 'enable' | 'cancel' }
  /** The active alarms or, with `isDisarmed`, those that were just disarmed. */
  | { kind: 'alarm'; response: rpc.AlarmResponse; isDisarmed?: boolean }
  | { kind: 'roleAdd'; response: rpc.AuthRoleAddResponse; role: string }
  | { kind: 'roleDelete'; response: rpc.AuthRoleDeleteResponse; role: string }
  | { kind: 'roleGet'; response: rpc.AuthRoleGetResponse; role: string }
  | { kind: 'roleList'; response: rpc.AuthRoleListResponse }
  | { kind: 'roleGrantPermission'; response: rpc.AuthRoleGrantPermissionResponse; role: string }
  /**
   * `key` is the argument as typed, even if it is empty. `rangeEnd` is the computed end of the
   * range.
   */
  | {
      kind: 'roleRevokePermission'
      response: rpc.AuthRoleRevokePermissionResponse
      role: string
      key: Buffer
      rangeEnd: Buffer
    }
  /** `user` is the name alone, without the password of a `name:password` argument. */
  | { kind: 'userAdd'; response: rpc.AuthUserAddResponse; user: string }
  | { kind: 'userDelete'; response: rpc.AuthUserDeleteResponse; user: string }
  | { kind: 'userGet'; response: rpc.AuthUserGetResponse; user: string }
  /**
   * The result of `user get --detail`. The roles are printed in the selected format, and the text
   * around them is the same in all formats.
   */
  | { kind: 'userDetail'; user: string; roles: readonly RoleResponse[] }
  | {
      kind: 'userList'
      response: rpc.AuthUserListResponse
      /** The roles of each user, if a column needs them. */
      roles?: ReadonlyMap<string, readonly string[]> | undefined
      /** Whether the roles are among the default columns. */
      showsRoles?: boolean
    }
  | { kind: 'userPasswd'; response: rpc.AuthUserChangePasswordResponse }
  | { kind: 'userGrantRole'; response: rpc.AuthUserGrantRoleResponse; user: string; role: string }
  | { kind: 'userRevokeRole'; response: rpc.AuthUserRevokeRoleResponse; user: string; role: string }
  | { kind: 'authStatus'; response: rpc.AuthStatusResponse }
  | ({ kind: 'snapshotStatus' } & FileRows<{ status: SnapshotStatus }>)
  /** The hash of a snapshot file, as opposed to that of an endpoint. */
  | { kind: 'snapshotHashKv'; hash: SnapshotHashKv }
  | ({ kind: 'snapshotVerify' } & FileRows<{ report: SnapshotReport }>)

interface FileRows<Row> {
  rows: readonly (Row & { file: string })[]
  /** Whether each row names its file, because the command was given several. */
  withFile?: boolean
}

/** The options that select which parts of a range response are printed. */
export interface RangeOptions {
  /** The --print-value-only flag, which only the simple format supports. */
  valuesOnly: boolean
}

export type ResultKind = Result['kind']
/** The member of `Result` that has the given kind. */
export type ResultOf<K extends ResultKind> = Extract<Result, { kind: K }>

export interface EndpointHealth {
  endpoint: string
  health: boolean
  /** The duration in nanoseconds, or undefined if no client could be created for the endpoint. */
  tookNs: bigint | undefined
  /**
   * The error message, or an empty string. The simple format prints a row with an error to standard
   * error.
   */
  error: string
}

export interface EndpointResponse<Response> {
  endpoint: string
  response: Response
}

export interface RoleResponse {
  role: string
  response: rpc.AuthRoleGetResponse
}

/** The data to write to standard output and, if present, to standard error. */
export interface Output {
  stdout: Buffer | string
  stderr?: StyledText
}

export interface Format {
  /**
   * Formats a result. Throws `UnsupportedFormatError` if the format does not support it, as in
   * etcdctl.
   */
  print(result: Result): Output
  /** Returns any trailing output. It is called after the command has succeeded. */
  end?(): Output
  /**
   * Returns a printer for ranges of any size, which produces the same bytes as `print()` with less
   * memory. A format with columns has none, because `get` streams its rows as a `RowList`.
   */
  createRangePrinter?(options: RangeOptions): RangePrinter | Promise<RangePrinter>
  /** Returns a printer for the responses of a watch, which produces the same bytes as `print()`. */
  createEventPrinter?(): EventPrinter | Promise<EventPrinter>
}

/**
 * Prints one response of a watch, which may have any number of events. Each output chunk is valid
 * only until the next is requested, because its memory is reused.
 */
export type EventPrinter = (result: ResultOf<'watch'>) => Iterable<Output['stdout']>

/**
 * Prints a range from a sequence of encoded RangeResponses that together form the whole response.
 * Each output chunk is valid only until the next is requested, because its memory is reused.
 */
export interface RangePrinter {
  /** Formats the next encoded response. Throws an InvalidDataError if it is malformed. */
  add(message: Buffer): Iterable<Buffer>
  /** Returns the output that follows the last key-value. */
  end(): Iterable<Buffer>
}

/** A result that has rows. */
export type RowResult = Exclude<Result, { kind: 'leaseKeepAliveEnd' }>

export interface ResultTable {
  /** The columns, each of which accepts the elements of `rows`. */
  readonly columns: readonly Column<unknown>[]
  readonly rows: readonly unknown[]
}

/** A format for responses, which receives the rows and columns that the stages have selected. */
export interface ResultRowsFormat extends Pick<Format, 'end'> {
  print(result: RowResult, selected: ResultTable): Output
  /** Like `print()`, for a response of a watch: see `EventPrinter`. */
  printChunks?(result: RowResult, selected: ResultTable): Iterable<Buffer>
}

export interface FormatSettings {
  /**
   * The --hex flag. It affects keys and values in the simple, table, csv and markdown formats, IDs
   * in the fields format, and member IDs in the json format.
   */
  hex: boolean
  tableStyle: TableStyle
  /**
   * Whether tables are colored. The caller decides this from the terminal, NO_COLOR and --color.
   */
  color: boolean
  /** See `OutputPlan.columns`. */
  columns?: readonly string[]
  /** See `OutputPlan.isGrouped`. */
  isGrouped?: boolean
  /** The field of --sort-by. `words` are the other values that the command takes there. */
  sort?: { field: string; isDescending: boolean; words: readonly string[] } | undefined
  /** It is set if there is a condition, an order or a group, or if a column may be a field. */
  query?: RowQuery | undefined
  /** Whether the program was invoked as etcdctl or etcdutl, whose tables must stay the same. */
  imitatesEtcdctl?: boolean
  /** For --decode: converts a stored value to a structured one. */
  decode?: Decode
  /** For --decode in the simple format: renders a stored value as text. */
  decodedText?: ValueRenderer
  /**
   * Whether standard output is a terminal. If so, unprintable keys and values are quoted, except in
   * output that must match etcdctl's.
   */
  isTerminal?: boolean
  /**
   * The terminal width that tables must fit. If it is absent, tables are drawn as in etcdctl, at
   * any width.
   */
  width?: number | undefined
  /** See `Terminal.isOnScreen`. */
  isOnScreen?: boolean
  /** Colors the simple format. If it is absent, there is no color. */
  paint?: Paint
  /** Receives the hint about what a table does not show. The caller prints it after the table. */
  onNotice?: ((notice: Notice) => void) | undefined
}

const tableStyles = ['ascii', 'unicode'] as const
export type TableStyle = (typeof tableStyles)[number]

/**
 * Writes rows to the output one at a time, so that a list of any length can be streamed. Only the
 * table format buffers its rows until the end.
 */
export interface RowWriter<Row> {
  /** Writes a row, preceded by any header if it is the first. */
  writeRow(out: OutputBuffer, row: Row): unknown
  /**
   * Writes whatever follows the last row. If there was none, a format for people may write the
   * sentence `emptyReport` instead.
   */
  end(out: OutputBuffer, list: { rowCount?: number; emptyReport?: string | undefined }): unknown
  /** After `end()`, yields the text of the rows that were buffered, in chunks. */
  drawBuffered?(): Iterable<string | Buffer>
}

/** Creates a `RowWriter` for a set of columns. */
export type RowFormat = <Row>(columns: readonly Column<Row>[]) => RowWriter<Row>

/**
 * The error for an unknown format, or for a format that cannot print a result. etcdctl detects an
 * unknown format before it sends a request, but detects an unprintable result only when it prints.
 * For example, `member add … -w fields` fails after it has added the member.
 */
export class UnsupportedFormatError extends OperatingError {
  readonly code = 'unsupportedValue'

  static unknownName(name: string): UnsupportedFormatError {
    const list = [...formatNames].sort().join(', ')
    const hint = `unknown format ${quoteGoString(name)}; use one of: ${list}`
    return new UnsupportedFormatError('unsupported output format', { hint })
  }

  /** Returns etcdctl's error for a format that cannot print the command's result. */
  static unsupportedResult(format: string): UnsupportedFormatError {
    return new UnsupportedFormatError(`${format} not supported as output format`)
  }

  static tableTooLarge(rowCount: number): UnsupportedFormatError {
    const advice = 'use --write-out=jsonl or csv, select fewer --columns, or request fewer rows'
    return new UnsupportedFormatError(`too large for a table after ${rowCount} rows: ${advice}`)
  }

  /**
   * Returns the error for `lease revoke -w protobuf`, the one response that etcdctl tries to encode
   * and cannot. The message includes the response in parentheses.
   */
  static leaseRevokeEncoding(responseText: string): UnsupportedFormatError {
    const type = '*clientv3.LeaseRevokeResponse'
    return new UnsupportedFormatError(`marshal unsupported for type ${type} (${responseText})`)
  }
}
