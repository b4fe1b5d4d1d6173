// This module defines the rows and columns of every result that can be printed as a table.
//
// The tables for `member list`, the endpoint commands, `snapshot status` and `snapshot hashkv`
// match those of etcdctl. etcdctl rejects `-w table` for the other commands, but tsctl provides a
// table wherever one makes sense.
import { formatGoDuration } from '../../protocol/etcd/duration.js'
import type { Permission } from '../../protocol/etcd/gen/auth.js'
import type {
  AlarmMember,
  AuthRoleGetResponse,
  LeaseTimeToLiveResponse,
} from '../../protocol/etcd/gen/rpc.js'
import {
  endpointColumn,
  hashKvColumns,
  snapshotHashKvColumns,
  snapshotStatusColumns,
  statusColumnsOf,
} from './cluster-columns.js'
import type { Column } from './column.js'
import { selectColumns } from './column-selection.js'
import { displayText } from './display-text.js'
import {
  type EventRow,
  eventColumns,
  eventRows,
  type KeyValueSettings,
  keyValueColumns,
  toKeyValueRow,
} from './key-value-columns.js'
import { memberColumns } from './member-columns.js'
import { hexId, zeroPaddedId } from './numbers.js'
import { alarmName, isOpenEnd, permissionName, rolePermissions } from './response-text.js'
import type { EndpointHealth, FormatSettings, Result, ResultKind, ResultOf } from './result.js'
import { parseInteger } from './value.js'

/** The rows and columns of a result. */
export interface ResultTable {
  /** The columns, each of which accepts the elements of `rows`. */
  columns: readonly Column<unknown>[]
  rows: readonly unknown[]
  /**
   * Whether --columns is ignored. This is set for writes, because it is too late to report an
   * unknown column once the change has been made.
   */
  ignoresColumnsFlag?: boolean
}

const tableOf = <Row>(columns: readonly Column<Row>[], rows: readonly Row[]): ResultTable => ({
  columns,
  rows,
})

/**
 * Returns the table for a result, with the columns that --columns selects, or undefined if the
 * result has no table.
 */
export function buildResultTable(
  result: Result,
  settings: KeyValueSettings & Pick<FormatSettings, 'columns'>,
): ResultTable | undefined {
  // The cast is safe because the builder was selected by `result.kind` and therefore accepts this
  // result. The compiler cannot infer that.
  const buildTable = tableBuilders[result.kind as TableKind] as TableBuilder<Result> | undefined
  const table = buildTable?.(result, settings)
  if (table === undefined || table.ignoresColumnsFlag === true) return table
  return { ...table, columns: selectColumns(table.columns, settings.columns) }
}

type TableBuilder<R> = (result: R, settings: KeyValueSettings) => ResultTable

/** The kinds of result that have a table. */
export type TableKind = keyof typeof tableBuilders

const tableBuilders = {
  memberList: ({ response }) => tableOf(memberColumns, response.members),
  endpointHealth: ({ rows }) => tableOf(healthColumns, rows),
  endpointStatus: (result) => tableOf(statusColumnsOf(result), result.rows),
  endpointHashKv: ({ rows }) => tableOf(hashKvColumns, rows),
  snapshotStatus: ({ status }) => tableOf(snapshotStatusColumns, [status]),
  snapshotHashKv: ({ hash }) => tableOf(snapshotHashKvColumns, [hash]),
  snapshotVerify: ({ report }) => tableOf(findingColumns, findingRows(report)),
  get: ({ response, countOnly, keysOnly }, settings) =>
    countOnly === true
      ? tableOf([{ name: 'count', value: ({ count }) => parseInteger(count) }], [response])
      : tableOf(keyValueColumns({ ...settings, keysOnly }), response.kvs.map(toKeyValueRow)),
  watch: ({ response, withPrevious, comparer, time }, settings) => {
    const columns = eventColumns({ ...settings, withPrevious, comparer })
    const rows = eventRows(response)
    if (time === undefined) return tableOf(columns, rows)
    const timeColumn: Column<EventRow> = {
      ...textColumn('time', () => new Date(time.at).toISOString()),
      // Omit the date, which is the same for most rows.
      cell: () => time.text.replace(/^.* /, ''),
    }
    return tableOf([timeColumn, ...columns], rows)
  },
  leaseGrant: ({ response }) => ({
    ...tableOf(grantColumns, [response]),
    ignoresColumnsFlag: true,
  }),
  leaseKeepAlive: ({ response }) => ({
    ...tableOf(grantColumns, [response]),
    ignoresColumnsFlag: true,
  }),
  leaseTimeToLive: ({ response, withKeys }) =>
    tableOf(withKeys ? [...timeToLiveColumns, leaseKeysColumn] : timeToLiveColumns, [response]),
  leaseList: ({ response }) => tableOf([leaseIdColumn], response.leases),
  alarm: ({ response, isDisarmed = false }) => {
    return { ...tableOf(alarmColumns, response.alarms), ignoresColumnsFlag: isDisarmed }
  },
  roleList: ({ response }) => tableOf([textColumn('role', (role: string) => role)], response.roles),
  roleGet: ({ role, response }) => tableOf(permissionColumns, permissionRows(role, response)),
  userList: ({ response }) => tableOf([textColumn('user', (user: string) => user)], response.users),
  userDetail: ({ user, roles }) =>
    tableOf(
      [textColumn('user', (row: UserRoleRow) => row.user), ...permissionColumns],
      roles.flatMap(({ role, response }) => {
        return permissionRows(role, response).map((row) => ({ ...row, user }))
      }),
    ),
  userGet: ({ user, response }) => tableOf(userColumns, [{ user, roles: response.roles }]),
} satisfies { [K in ResultKind]?: TableBuilder<ResultOf<K>> }

const healthColumns: readonly Column<EndpointHealth>[] = [
  endpointColumn,
  { name: 'health', fit: { isRequired: true }, value: ({ health }) => health },
  {
    name: 'tookMs',
    title: 'TOOK',
    value: ({ tookNs }) => (tookNs === undefined ? undefined : Number(tookNs) / 1e6),
    cell: ({ tookNs }) => (tookNs === undefined ? undefined : formatGoDuration(tookNs)),
  },
  {
    name: 'error',
    fit: { narrowing: 'wrap' },
    value: ({ error }) => (error === '' ? undefined : error),
  },
]

interface FindingRow {
  digest: string
  finding: ResultOf<'snapshotVerify'>['report']['findings'][number] | undefined
}

const findingColumns: readonly Column<FindingRow>[] = [
  { name: 'digest', value: ({ digest }) => digest },
  { name: 'offset', value: ({ finding }) => finding?.offset },
  {
    name: 'finding',
    isLeftAligned: true,
    value: ({ finding }) => finding?.what,
    cell: ({ finding }) => finding?.what ?? 'none',
  },
]

const findingRows = ({
  digest,
  findings: allFindings,
}: ResultOf<'snapshotVerify'>['report']): readonly FindingRow[] =>
  allFindings.length === 0
    ? [{ digest, finding: undefined }]
    : allFindings.map((finding) => ({ digest, finding }))

const leaseIdColumn: Column<{ ID: string }> = { name: 'id', value: ({ ID }) => zeroPaddedId(ID) }

const grantColumns: readonly Column<{ ID: string; TTL: string }>[] = [
  leaseIdColumn,
  { name: 'ttl', value: ({ TTL }) => parseInteger(TTL) },
]

const isExpired = ({ grantedTTL, TTL }: LeaseTimeToLiveResponse): boolean =>
  grantedTTL === '0' && TTL === '-1'

const timeToLiveColumns: readonly Column<LeaseTimeToLiveResponse>[] = [
  leaseIdColumn,
  {
    name: 'grantedTtl',
    value: (lease) => (isExpired(lease) ? undefined : parseInteger(lease.grantedTTL)),
  },
  {
    name: 'ttl',
    title: 'REMAINING',
    fit: { isRequired: true },
    value: ({ TTL }) => parseInteger(TTL),
    cell: (lease) => (isExpired(lease) ? 'expired' : parseInteger(lease.TTL)),
  },
]

const leaseKeysColumn: Column<LeaseTimeToLiveResponse> = {
  name: 'keys',
  isLeftAligned: true,
  value: ({ keys }) => keys,
}

const alarmColumns: readonly Column<AlarmMember>[] = [
  { name: 'memberId', value: ({ memberID }) => hexId(memberID) },
  { name: 'alarm', fit: { isRequired: true }, value: ({ alarm }) => alarmName(alarm) },
]

/**
 * Returns a left-aligned column for text such as the name of a user or role. The text may contain
 * any character and is escaped, but --hex does not apply to it.
 */
function textColumn<Row>(name: string, value: (row: Row) => string): Column<Row> {
  return { name, isLeftAligned: true, value, cell: (row) => displayText(Buffer.from(value(row))) }
}

interface PermissionRow {
  role: string
  permission: Permission
}

const permissionColumns: readonly Column<PermissionRow>[] = [
  textColumn('role', ({ role }) => role),
  {
    name: 'permission',
    isLeftAligned: true,
    value: ({ permission }) => permissionName(permission.permType),
  },
  { name: 'key', isLeftAligned: true, value: ({ permission }) => permission.key },
  {
    name: 'rangeEnd',
    isLeftAligned: true,
    value: ({ permission: { range_end: end } }) => (end.length === 0 ? undefined : end),
    cell: ({ permission: { range_end: end } }) => (isOpenEnd(end) ? '<open ended>' : end),
  },
]

type UserRoleRow = PermissionRow & { user: string }

const permissionRows = (role: string, response: AuthRoleGetResponse): readonly PermissionRow[] =>
  rolePermissions(role, response).map((permission) => ({ role, permission }))

const userColumns: readonly Column<{ user: string; roles: readonly string[] }>[] = [
  textColumn('user', ({ user }) => user),
  {
    name: 'roles',
    isLeftAligned: true,
    value: ({ roles }) => roles,
    cell: ({ roles }) => roles.map((role) => displayText(Buffer.from(role))),
  },
]
