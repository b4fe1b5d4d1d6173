// This module defines the rows and columns of every result that can be printed as a table.
//
// The tables for `member list`, the endpoint commands, `snapshot status` and `snapshot hashkv`
// match those of etcdctl. etcdctl rejects `-w table` for the other commands, but tsctl provides a
// table wherever one makes sense.
import { formatGoDuration } from '../../../protocol/etcd/duration.js'
import type { Permission } from '../../../protocol/etcd/gen/auth.js'
import type {
  AlarmMember,
  AuthRoleGetResponse,
  LeaseTimeToLiveResponse,
  Member,
} from '../../../protocol/etcd/gen/rpc.js'
import { hexId } from '../../../protocol/etcd/ids.js'
import { isOpenEnd } from '../../../protocol/etcd/key-order.js'
import { alarmName, permissionName, rolePermissions } from '../formats/response-text.js'
import type { EndpointHealth, ResultKind, ResultOf, ResultTable, RowResult } from '../result.js'
import { isSameName } from '../selection/field-names.js'
import { displayText } from '../text/display-text.js'
import { zeroPaddedId } from '../text/numbers.js'
import {
  clusterIdColumn,
  endpointColumn,
  fileColumn,
  hashKvColumns,
  snapshotHashKvColumns,
  snapshotStatusColumns,
  statusColumnsOf,
} from './cluster-columns.js'
import {
  booleanKind,
  bytesKind,
  type Column,
  columnOfFlag,
  columnOfPart,
  idKind,
  secondsKind,
} from './column.js'
import {
  eventRows,
  type KeyValueSettings,
  keyValueColumns,
  toKeyValueRow,
  watchColumns,
} from './key-value-columns.js'
import { memberColumns } from './member-columns.js'
import {
  isSingleRowKind,
  type SingleRowKind,
  singleRowColumns,
  singleRowOf,
} from './single-row-columns.js'
import { parseInteger } from './value.js'

export type RowResultKind = RowResult['kind']

/** Returns the columns that a kind of result offers with any flags. */
export const resultColumns = (kind: RowResultKind): readonly Column<never>[] =>
  definitionOf(kind).columns({}, {})

/**
 * Returns whether only the simple format applies --columns to a result. The other formats print
 * all columns of a write.
 */
export const printsAllColumns = (result: { kind: ResultKind; isDisarmed?: boolean }): boolean =>
  isSingleRowKind(result.kind) ||
  ['leaseGrant', 'leaseKeepAlive'].includes(result.kind) ||
  result.isDisarmed === true

/** Returns all rows and columns of a result. */
export function tableOf(result: RowResult, settings: KeyValueSettings): ResultTable {
  const definition = definitionOf(result.kind)
  return { columns: definition.columns(result, settings), rows: definition.rows(result) }
}

/** If the result `printsAllColumns()`, --columns can only add to the default columns. */
export function columnNamesFor(
  result: RowResult,
  offered: ResultTable,
  { columns }: { columns: readonly string[] },
): readonly string[] {
  if (!printsAllColumns(result)) return columns
  return offered.columns
    .filter(({ name, isNamedOnly }) => !isNamedOnly || columns.some((it) => isSameName(it, name)))
    .map(({ name }) => name)
}

export const isExpiredLease = (result: RowResult): boolean =>
  result.kind === 'leaseTimeToLive' && isExpired(result.response)

/**
 * Returns the result with only these rows, for the simple format, which prints results and not
 * rows. Returns undefined if nothing is to be printed.
 */
export const withRows = (result: RowResult, rows: readonly unknown[]): RowResult | undefined =>
  definitionOf(result.kind).withRows?.(result, [...rows]) ?? (rows.length ? result : undefined)

interface TableDefinition<R, Row> {
  /** `result` is empty if the columns are needed before the request. */
  columns(result: Partial<R>, settings: KeyValueSettings): readonly Column<Row>[]
  rows(result: R): readonly Row[]
  /** For a list whose simple format has a line for each row: returns it with only these rows. */
  withRows?(result: R, rows: Row[]): R
}

function definitionOf(kind: RowResultKind): TableDefinition<RowResult, unknown> {
  if (isSingleRowKind(kind)) {
    return { columns: (_, settings) => singleRowColumns(kind, settings), rows: singleRowOf }
  }
  // The cast is safe because the caller passes only results of this kind.
  return definitions[kind] as TableDefinition<RowResult, unknown>
}

/** Ties the type of the rows to the columns. */
const table = <R, Row>(definition: TableDefinition<R, Row>): TableDefinition<R, unknown> =>
  definition

/** Returns the definition for the result of an endpoint command, which already consists of rows. */
const endpointTable = <R extends { rows: readonly unknown[] }>(
  columns: (result: Partial<R>) => readonly Column<R['rows'][number]>[],
): TableDefinition<R, unknown> => ({
  columns,
  rows: ({ rows }) => rows,
  withRows: (result, rows) => ({ ...result, rows }),
})

const withResponse = <R extends { response: object }>(
  result: R,
  fields: Partial<R['response']>,
): R => ({ ...result, response: { ...result.response, ...fields } })

const definitions: {
  [K in Exclude<RowResultKind, SingleRowKind>]: TableDefinition<ResultOf<K>, unknown>
} = {
  memberList: table({
    columns: ({ response }) => [...memberColumns, clusterIdColumn<Member>(() => response?.header)],
    rows: ({ response }) => response.members,
    withRows: (result, members) => withResponse(result, { members }),
  }),
  endpointHealth: endpointTable(() => healthColumns),
  endpointStatus: endpointTable(statusColumnsOf),
  endpointHashKv: endpointTable(() => hashKvColumns),
  snapshotStatus: table({
    columns: ({ withFile }) => [
      { ...fileColumn, isNamedOnly: !withFile },
      ...snapshotStatusColumns,
    ],
    rows: ({ rows }) => rows,
    withRows: (result, rows: ResultOf<'snapshotStatus'>['rows']) => ({ ...result, rows }),
  }),
  snapshotHashKv: table({ columns: () => snapshotHashKvColumns, rows: ({ hash }) => [hash] }),
  snapshotVerify: table({
    columns: ({ withFile }) => [{ ...fileColumn, isNamedOnly: !withFile }, ...findingColumns],
    rows: ({ rows }) => rows.flatMap(findingRows),
  }),
  get: table({
    columns: (_, settings) => keyValueColumns(settings),
    rows: ({ response }) => response.kvs.map(toKeyValueRow),
  }),
  watch: table({
    columns: ({ withPrevious, comparer, time }, settings) =>
      watchColumns({ ...settings, withPrevious, comparer, withTime: time !== undefined }),
    rows: ({ response, time }) => eventRows(response, time),
    // `watch` has already removed the other events, because it may run a command for each.
    withRows: (result) => result,
  }),
  leaseGrant: table({ columns: () => grantColumns, rows: ({ response }) => [response] }),
  leaseKeepAlive: table({ columns: () => grantColumns, rows: ({ response }) => [response] }),
  leaseTimeToLive: table({
    columns: ({ withKeys }) => [...timeToLiveColumns, columnOfFlag(keysColumn, withKeys)],
    rows: ({ response }) => [response],
  }),
  leaseList: table({
    columns: (result) => leaseListColumns(result),
    rows({ response, details, isTerminalTable }) {
      const rows = response.leases.map(({ ID }) => ({ ID, detail: details?.get(ID) }))
      // etcd sorts by expiry, which changes with every renewal.
      return isTerminalTable ? rows.sort((a, b) => Number(BigInt(a.ID) - BigInt(b.ID))) : rows
    },
    withRows: (result, leases) => withResponse(result, { leases }),
  }),
  alarm: table({
    columns: () => alarmColumns,
    rows: ({ response }) => response.alarms,
    withRows: (result, alarms) => withResponse(result, { alarms }),
  }),
  roleList: table({
    columns: () => [textColumn('role', (role: string) => role)],
    rows: ({ response }) => response.roles,
    withRows: (result, roles) => withResponse(result, { roles }),
  }),
  roleGet: table({
    columns: () => permissionColumns,
    rows: ({ role, response }) => permissionRows(role, response),
  }),
  userList: table({
    columns: ({ roles, showsRoles }) => [
      textColumn('user', (user: string) => user),
      {
        ...columnOfPart(rolesColumn, (user: string) => roles?.get(user)),
        isNamedOnly: !showsRoles,
      },
    ],
    rows: ({ response }) => response.users,
    withRows: (result, users) => withResponse(result, { users }),
  }),
  userDetail: table({
    columns: () => [textColumn('user', (row: UserRoleRow) => row.user), ...permissionColumns],
    rows: ({ user, roles }) =>
      roles.flatMap(({ role, response }) =>
        permissionRows(role, response).map((row) => ({ ...row, user })),
      ),
  }),
  userGet: table({
    columns: () => userColumns,
    rows: ({ user, response }) => [{ user, roles: response.roles }],
  }),
}

export const healthColumns: readonly Column<EndpointHealth>[] = [
  endpointColumn,
  {
    name: 'health',
    // `status` has the word `healthy` in its column of this name.
    kind: { ...booleanKind, synonyms: { healthy: 'true', unhealthy: 'false' } },
    fit: { isRequired: true },
    value: ({ health }) => health,
  },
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

type VerifiedFile = ResultOf<'snapshotVerify'>['rows'][number]

interface FindingRow {
  file: string
  digest: string
  finding: VerifiedFile['report']['findings'][number] | undefined
}

const findingColumns: readonly Column<FindingRow>[] = [
  { name: 'digest', kind: { words: ['valid', 'wrong', 'missing'] }, value: ({ digest }) => digest },
  { name: 'offset', kind: bytesKind, value: ({ finding }) => finding?.offset },
  {
    name: 'finding',
    isLeftAligned: true,
    value: ({ finding }) => finding?.what,
    cell: ({ finding }) => finding?.what ?? 'none',
  },
]

const findingRows = ({
  file,
  report: { digest, findings },
}: VerifiedFile): readonly FindingRow[] =>
  findings.length === 0
    ? [{ file, digest, finding: undefined }]
    : findings.map((finding) => ({ file, digest, finding }))

const leaseIdColumn: Column<{ ID: string }> = {
  name: 'id',
  kind: idKind,
  value: ({ ID }) => zeroPaddedId(ID),
}

const grantColumns: readonly Column<{ ID: string; TTL: string }>[] = [
  leaseIdColumn,
  {
    name: 'ttl',
    kind: secondsKind,
    fit: { isRequired: true },
    value: ({ TTL }) => parseInteger(TTL),
  },
]

const isExpired = ({ grantedTTL, TTL }: LeaseTimeToLiveResponse): boolean =>
  grantedTTL === '0' && TTL === '-1'

const timeToLiveColumns: readonly Column<LeaseTimeToLiveResponse>[] = [
  leaseIdColumn,
  {
    name: 'grantedTtl',
    kind: secondsKind,
    value: (lease) => (isExpired(lease) ? undefined : parseInteger(lease.grantedTTL)),
  },
  {
    name: 'ttl',
    kind: secondsKind,
    title: 'REMAINING',
    fit: { isRequired: true },
    value: ({ TTL }) => parseInteger(TTL),
    cell: (lease) => (isExpired(lease) ? 'expired' : parseInteger(lease.TTL)),
  },
]

const keysColumn: Column<LeaseTimeToLiveResponse> = {
  name: 'keys',
  isLeftAligned: true,
  value: ({ keys }) => keys,
}

interface LeaseRow {
  ID: string
  detail: LeaseTimeToLiveResponse | undefined
}

function leaseListColumns({
  showsDetails,
  isTerminalTable,
}: Partial<ResultOf<'leaseList'>>): readonly Column<LeaseRow>[] {
  const keysMax = showsDetails ? leaseKeysMax : Infinity
  const keys = isTerminalTable ? sortedKeysColumn(keysMax) : keysColumn
  return [
    leaseIdColumn,
    ...[...timeToLiveColumns.slice(1), keys].map((column) => ({
      ...columnOfPart(column, ({ detail }: LeaseRow) => detail),
      isNamedOnly: column.isNamedOnly || !showsDetails || column.name === 'grantedTtl',
    })),
  ]
}

/** Kubernetes attaches up to a thousand keys to a lease, which would push the others off screen. */
const leaseKeysMax = 5

/** etcd returns the keys in random order. */
const sortedKeysColumn = (countMax: number): typeof keysColumn => ({
  ...keysColumn,
  cell({ keys }) {
    const first = keys.toSorted(Buffer.compare).slice(0, countMax)
    return keys.length > countMax ? [...first, `and ${keys.length - countMax} more`] : first
  },
})

const alarmColumns: readonly Column<AlarmMember>[] = [
  { name: 'memberId', kind: idKind, value: ({ memberID }) => hexId(memberID) },
  {
    name: 'alarm',
    kind: { words: ['NOSPACE', 'CORRUPT'] },
    fit: { isRequired: true },
    value: ({ alarm }) => alarmName(alarm),
  },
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
    kind: { words: ['READ', 'WRITE', 'READWRITE'] },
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

const rolesColumn: Column<readonly string[]> = {
  name: 'roles',
  isLeftAligned: true,
  value: (roles) => roles,
  cell: (roles) => roles.map((role) => displayText(Buffer.from(role))),
}

const userColumns: readonly Column<{ user: string; roles: readonly string[] }>[] = [
  textColumn('user', ({ user }) => user),
  columnOfPart(rolesColumn, ({ roles }) => roles),
]
