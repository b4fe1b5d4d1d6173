// result.ts: what a command can have to say, and what a format is.
//
// A command ends in a Result: the message of the server, plus what the text needs and the message
// lacks (a name as typed, an id). A format is a pure function from a result to bytes; who writes
// them is not its concern. Text is bytes: keys and values are never decoded on their way out.

import type {
  SnapshotHashKv,
  SnapshotReport,
  SnapshotStatus,
} from '../../data/snapshot/public-api.js'
import type * as rpc from '../../protocol/etcd/gen/rpc.js'
import { quoteGoString } from '../../protocol/etcd/quote.js'
import type { Paint } from './colors.js'
import type { Column } from './column.js'
import type { OutputBuffer, ValueRenderer } from './output-buffer.js'
import type { Decode } from './value.js'

/** Everything a command can print through a format. Ids are decimal strings, as in the messages. */
export type Result =
  | { kind: 'put'; response: rpc.PutResponse }
  /** Also the key line of lock and elect. */
  | ({ kind: 'get'; response: rpc.RangeResponse } & Partial<RangeOptions>)
  | { kind: 'del'; response: rpc.DeleteRangeResponse }
  | { kind: 'txn'; response: rpc.TxnResponse }
  /** One answer of the stream. An answer that is a progress notification is told by its content. */
  | {
      kind: 'watch'
      response: rpc.WatchResponse
      withPrevious?: boolean | undefined
      /** When it was told; the text is for people. */
      time?: { at: number; text: string }
    }
  | { kind: 'leaseGrant'; response: rpc.LeaseGrantResponse }
  | { kind: 'leaseRevoke'; response: rpc.LeaseRevokeResponse; leaseId: string }
  | { kind: 'leaseKeepAlive'; response: rpc.LeaseKeepAliveResponse }
  /** The stream of keep-alive answers ended: a line in simple, nothing elsewhere. */
  | { kind: 'leaseKeepAliveEnd'; leaseId: string }
  | { kind: 'leaseTimeToLive'; response: rpc.LeaseTimeToLiveResponse; withKeys: boolean }
  | { kind: 'leaseList'; response: rpc.LeaseLeasesResponse }
  | { kind: 'memberList'; response: rpc.MemberListResponse }
  /** name and peerUrls (the text of the flag) are as typed; simple shows them as settings. */
  | { kind: 'memberAdd'; response: rpc.MemberAddResponse; name: string; peerUrls: string }
  | { kind: 'memberRemove'; response: rpc.MemberRemoveResponse; memberId: string }
  | { kind: 'memberUpdate'; response: rpc.MemberUpdateResponse; memberId: string }
  | { kind: 'memberPromote'; response: rpc.MemberPromoteResponse; memberId: string }
  /** Rows in the order in which the answers came. */
  | { kind: 'endpointHealth'; rows: readonly EndpointHealth[] }
  | { kind: 'endpointStatus'; rows: readonly EndpointResponse<rpc.StatusResponse>[] }
  | { kind: 'endpointHashKv'; rows: readonly EndpointResponse<rpc.HashKVResponse>[] }
  | { kind: 'moveLeader'; response: rpc.MoveLeaderResponse; fromId: string; toId: string }
  | { kind: 'downgrade'; response: rpc.DowngradeResponse; action: 'validate' | 'enable' | 'cancel' }
  /** Those that are raised, or that were. */
  | { kind: 'alarm'; response: rpc.AlarmResponse; isDisarmed?: boolean }
  | { kind: 'roleAdd'; response: rpc.AuthRoleAddResponse; role: string }
  | { kind: 'roleDelete'; response: rpc.AuthRoleDeleteResponse; role: string }
  | { kind: 'roleGet'; response: rpc.AuthRoleGetResponse; role: string }
  | { kind: 'roleList'; response: rpc.AuthRoleListResponse }
  | { kind: 'roleGrantPermission'; response: rpc.AuthRoleGrantPermissionResponse; role: string }
  /** key is the argument as typed (empty stays empty), rangeEnd the end that was computed. */
  | {
      kind: 'roleRevokePermission'
      response: rpc.AuthRoleRevokePermissionResponse
      role: string
      key: Buffer
      rangeEnd: Buffer
    }
  /** user without the password that `name:password` may carry. */
  | { kind: 'userAdd'; response: rpc.AuthUserAddResponse; user: string }
  | { kind: 'userDelete'; response: rpc.AuthUserDeleteResponse; user: string }
  | { kind: 'userGet'; response: rpc.AuthUserGetResponse; user: string }
  /** user get --detail: a frame that is the same in every format, the roles in the chosen one. */
  | { kind: 'userDetail'; user: string; roles: readonly RoleResponse[] }
  | { kind: 'userList'; response: rpc.AuthUserListResponse }
  | { kind: 'userPasswd'; response: rpc.AuthUserChangePasswordResponse }
  | { kind: 'userGrantRole'; response: rpc.AuthUserGrantRoleResponse; user: string; role: string }
  | { kind: 'userRevokeRole'; response: rpc.AuthUserRevokeRoleResponse; user: string; role: string }
  | { kind: 'authStatus'; response: rpc.AuthStatusResponse }
  | { kind: 'snapshotStatus'; status: SnapshotStatus }
  /** hashkv of a snapshot file, not of an endpoint. */
  | { kind: 'snapshotHashKv'; hash: SnapshotHashKv }
  | { kind: 'snapshotVerify'; report: SnapshotReport }

/** What was asked for of the pairs in a range. */
export interface RangeOptions {
  /** --print-value-only, which simple knows. */
  valuesOnly: boolean
  /** Rows have no value then, instead of an empty one. */
  keysOnly?: boolean
  /** One row with the number. */
  countOnly?: boolean
}

export type ResultKind = Result['kind']
export type ResultOf<K extends ResultKind> = Extract<Result, { kind: K }>

export interface EndpointHealth {
  endpoint: string
  health: boolean
  /** Nanoseconds; undefined when no client could be made for the endpoint. */
  tookNs: bigint | undefined
  /** Empty when there is none. In simple a row with an error goes to standard error. */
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

/** What goes where. Absent means nothing to write. */
export interface Output {
  stdout: Buffer | string
  stderr?: string
}

export interface Format {
  /** Throws UnsupportedFormatError when etcdctl has no such form either. */
  print(result: Result): Output
  /** What stands below everything, when the command has succeeded. */
  end?(): Output
  /** For ranges of any size: the same bytes as from print(), in less memory. */
  range(options: RangeOptions): RangePrinter
}

/**
 * Prints a range from undecoded RangeResponses that are the answer when they are put one after the
 * other. Output is valid until more is asked for: its memory is used again.
 */
export interface RangePrinter {
  /** Throws RangeError on a damaged message. */
  add(message: Buffer): Iterable<Buffer>
  /** What stands below the last pair. */
  end(): Iterable<Buffer>
}

/** Formats that begin with the header, which must then be in the first message. */
export const beginsWithHeader = (name: string): boolean =>
  ['json', 'fields', 'protobuf'].includes(name)

export interface FormatSettings {
  /** --hex: keys and values in simple, ids in fields, member ids in json. */
  hex: boolean
  tableStyle: TableStyle
  /** Colour in tables. The caller decides (terminal, NO_COLOR, --color). */
  color: boolean
  /** The names given to --columns; none or absent: all. */
  columns?: readonly string[]
  /** --decode: what a stored value says. */
  decode?: Decode
  /** The same for the format simple: see decode.ts. */
  decodedText?: ValueRenderer
  /** Standard output is a terminal: what is not printable is escaped in new commands. */
  isTerminal?: boolean
  /** Columns of the terminal that tables are to fit; absent: they are etcdctl's, however wide. */
  width?: number | undefined
  /** Colour in the format simple; absent: none. */
  paint?: Paint
}

const tableStyles = ['ascii', 'unicode'] as const
export type TableStyle = (typeof tableStyles)[number]

export const formatNames = [
  'simple',
  'json',
  'fields',
  'protobuf',
  'table',
  'jsonl',
  'yaml',
  'csv',
  'markdown',
] as const
/** Formats whose output is a row after the other, in any number of pieces. */
export const isRowFormat = (name: string): boolean =>
  ['jsonl', 'yaml', 'csv', 'markdown'].includes(name)

export const hasColumns = (name: string): boolean => name === 'table' || isRowFormat(name)

export type FormatName = (typeof formatNames)[number]

/**
 * What a format of rows is: it adds one row after the other to the output, so that a list of any
 * length streams. Only a table keeps its rows until the end.
 */
export interface RowWriter<Row> {
  /** Adds a row; before the first one, what stands above them all. */
  row(out: OutputBuffer, row: Row): unknown
  /** Adds what stands below the last row. */
  end(out: OutputBuffer): unknown
}

export type RowFormat = <Row>(columns: readonly Column<Row>[]) => RowWriter<Row>

/**
 * etcdctl finds a bad name before it sends a request, but a format without a form for a result only
 * when it prints: by then `member add … -w fields` has added the member.
 */
export class UnsupportedFormatError extends Error {
  override readonly name = 'UnsupportedFormatError'
  readonly exitCode = 4
  /** A line above the error, whose own text is etcdctl's. */
  readonly hint: string | undefined

  constructor(message: string, hint?: string) {
    super(message)
    this.hint = hint
  }

  static unknownName(name: string): UnsupportedFormatError {
    const list = [...formatNames].sort().join(', ')
    const hint = `there is no format ${quoteGoString(name)}; there are ${list}`
    return new UnsupportedFormatError('unsupported output format', hint)
  }

  static columnsUnsupported(name: string): UnsupportedFormatError {
    const list = formatNames.filter(hasColumns).sort().join(', ')
    return new UnsupportedFormatError(`--columns is for ${list}, not for the format ${name}`)
  }

  static unsupportedResult(format: string): UnsupportedFormatError {
    return new UnsupportedFormatError(`${format} not supported as output format`)
  }

  static tableTooLarge(rowCount: number): UnsupportedFormatError {
    const advice = 'use --write-out=jsonl or csv, choose --columns, or ask for less'
    return new UnsupportedFormatError(`too large for a table after ${rowCount} rows: ${advice}`)
  }

  static unknownColumn(name: string, knownNames: readonly string[]): UnsupportedFormatError {
    const list = knownNames.join(', ')
    return new UnsupportedFormatError(`unknown column ${quoteGoString(name)}; there are ${list}`)
  }

  /** The one answer that etcdctl tries to encode and cannot; in brackets it shows the answer. */
  static leaseRevokeEncoding(responseText: string): UnsupportedFormatError {
    const type = '*clientv3.LeaseRevokeResponse'
    return new UnsupportedFormatError(`marshal unsupported for type ${type} (${responseText})`)
  }
}
