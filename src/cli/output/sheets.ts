// sheets.ts: the rows and columns of every result that has a table.
//
// member list, the endpoint commands and those on snapshot files have etcdctl's tables. etcdctl
// has none for the rest and fails; where a table makes sense there is one here all the same.
import { durationText } from '../../protocol/etcd/duration.js'
import type { Permission } from '../../protocol/etcd/gen/auth.js'
import type {
  AlarmMember,
  AuthRoleGetResponse,
  LeaseTimeToLiveResponse,
} from '../../protocol/etcd/gen/rpc.js'
import { alarmName, isOpenEnd, permissionName, permissionsOf } from './answer-parts.js'
import {
  hashKvColumns,
  snapshotHashKvColumns,
  snapshotStatusColumns,
  statusColumns,
} from './cluster-columns.js'
import type { Column } from './column.js'
import { chosenColumns } from './column-choice.js'
import { memberColumns } from './member-columns.js'
import { hexId, zeroPaddedId } from './numbers.js'
import {
  type EventRow,
  eventColumns,
  eventRows,
  type PairSettings,
  pairColumns,
  pairOf,
} from './pair-columns.js'
import type { EndpointHealth, FormatSettings, Result, ResultKind, ResultOf } from './result.js'
import { shownText } from './shown-text.js'
import { integer } from './value.js'

export interface Sheet {
  /** Each takes the rows beside it. */
  columns: readonly Column<unknown>[]
  rows: readonly unknown[]
  /** --columns is not for it: after a change it is too late to say that a column does not exist. */
  isWhole?: boolean
}

const sheet = <Row>(columns: readonly Column<Row>[], rows: readonly Row[]): Sheet => ({
  columns,
  rows,
})

/** The rows of a result, in the columns asked for; undefined for one without a table. */
export function sheetOf(
  result: Result,
  settings: PairSettings & Pick<FormatSettings, 'columns'>,
): Sheet | undefined {
  // The kind picked the entry, so the entry fits the result; the compiler cannot follow that.
  const make = sheets[result.kind as TableKind] as MakeSheet<Result> | undefined
  const made = make?.(result, settings)
  if (made === undefined || made.isWhole === true) return made
  return { ...made, columns: chosenColumns(made.columns, settings.columns) }
}

type MakeSheet<R> = (result: R, settings: PairSettings) => Sheet

export type TableKind = keyof typeof sheets

const sheets = {
  memberList: ({ response }) => sheet(memberColumns, response.members),
  endpointHealth: ({ rows }) => sheet(healthColumns, rows),
  endpointStatus: ({ rows }) => sheet(statusColumns, rows),
  endpointHashKv: ({ rows }) => sheet(hashKvColumns, rows),
  snapshotStatus: ({ status }) => sheet(snapshotStatusColumns, [status]),
  snapshotHashKv: ({ hash }) => sheet(snapshotHashKvColumns, [hash]),
  snapshotVerify: ({ report }) => sheet(findingColumns, findings(report)),
  get: ({ response, countOnly, keysOnly }, settings) =>
    countOnly === true
      ? sheet([{ name: 'count', value: ({ count }) => integer(count) }], [response])
      : sheet(pairColumns({ ...settings, keysOnly }), response.kvs.map(pairOf)),
  watch: ({ response, withPrevious, time }, settings) => {
    const columns = eventColumns({ ...settings, withPrevious })
    const rows = eventRows(response)
    if (time === undefined) return sheet(columns, rows)
    const toldAt: Column<EventRow> = {
      ...nameColumn('time', () => new Date(time.at).toISOString()),
      // The day is the same for most of a table.
      cell: () => time.text.replace(/^.* /, ''),
    }
    return sheet([toldAt, ...columns], rows)
  },
  leaseGrant: ({ response }) => ({ ...sheet(grantColumns, [response]), isWhole: true }),
  leaseKeepAlive: ({ response }) => ({ ...sheet(grantColumns, [response]), isWhole: true }),
  leaseTimeToLive: ({ response, withKeys }) =>
    sheet(withKeys ? [...timeToLiveColumns, leaseKeysColumn] : timeToLiveColumns, [response]),
  leaseList: ({ response }) => sheet([leaseIdColumn], response.leases),
  alarm: ({ response, isDisarmed = false }) => {
    return { ...sheet(alarmColumns, response.alarms), isWhole: isDisarmed }
  },
  roleList: ({ response }) => sheet([nameColumn('role', (role: string) => role)], response.roles),
  roleGet: ({ role, response }) => sheet(permissionColumns, permissionRows(role, response)),
  userList: ({ response }) => sheet([nameColumn('user', (user: string) => user)], response.users),
  userDetail: ({ user, roles }) =>
    sheet(
      [nameColumn('user', (row: UserRoleRow) => row.user), ...permissionColumns],
      roles.flatMap(({ role, response }) => {
        return permissionRows(role, response).map((row) => ({ ...row, user }))
      }),
    ),
  userGet: ({ user, response }) => sheet(userColumns, [{ user, roles: response.roles }]),
} satisfies { [K in ResultKind]?: MakeSheet<ResultOf<K>> }

const healthColumns: readonly Column<EndpointHealth>[] = [
  { name: 'endpoint', value: ({ endpoint }) => endpoint },
  { name: 'health', value: ({ health }) => health },
  {
    name: 'tookMs',
    title: 'TOOK',
    value: ({ tookNs }) => (tookNs === undefined ? undefined : Number(tookNs) / 1e6),
    cell: ({ tookNs }) => (tookNs === undefined ? undefined : durationText(tookNs)),
  },
  { name: 'error', value: ({ error }) => (error === '' ? undefined : error) },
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
    isLeft: true,
    value: ({ finding }) => finding?.what,
    cell: ({ finding }) => finding?.what ?? 'none',
  },
]

const findings = ({
  digest,
  findings: all,
}: ResultOf<'snapshotVerify'>['report']): readonly FindingRow[] =>
  all.length === 0 ? [{ digest, finding: undefined }] : all.map((finding) => ({ digest, finding }))

const leaseIdColumn: Column<{ ID: string }> = { name: 'id', value: ({ ID }) => zeroPaddedId(ID) }

const grantColumns: readonly Column<{ ID: string; TTL: string }>[] = [
  leaseIdColumn,
  { name: 'ttl', value: ({ TTL }) => integer(TTL) },
]

const isGone = ({ grantedTTL, TTL }: LeaseTimeToLiveResponse): boolean =>
  grantedTTL === '0' && TTL === '-1'

const timeToLiveColumns: readonly Column<LeaseTimeToLiveResponse>[] = [
  leaseIdColumn,
  {
    name: 'grantedTtl',
    value: (lease) => (isGone(lease) ? undefined : integer(lease.grantedTTL)),
  },
  {
    name: 'ttl',
    title: 'REMAINING',
    value: ({ TTL }) => integer(TTL),
    cell: (lease) => (isGone(lease) ? 'expired' : integer(lease.TTL)),
  },
]

const leaseKeysColumn: Column<LeaseTimeToLiveResponse> = {
  name: 'keys',
  isLeft: true,
  value: ({ keys }) => keys,
}

const alarmColumns: readonly Column<AlarmMember>[] = [
  { name: 'memberId', value: ({ memberID }) => hexId(memberID) },
  { name: 'alarm', value: ({ alarm }) => alarmName(alarm) },
]

/** Names of users and roles may hold anything, but --hex is not for them. */
function nameColumn<Row>(name: string, value: (row: Row) => string): Column<Row> {
  return { name, isLeft: true, value, cell: (row) => shownText(Buffer.from(value(row))) }
}

interface PermissionRow {
  role: string
  permission: Permission
}

const permissionColumns: readonly Column<PermissionRow>[] = [
  nameColumn('role', ({ role }) => role),
  {
    name: 'permission',
    isLeft: true,
    value: ({ permission }) => permissionName(permission.permType),
  },
  { name: 'key', isLeft: true, value: ({ permission }) => permission.key },
  {
    name: 'rangeEnd',
    isLeft: true,
    value: ({ permission: { range_end: end } }) => (end.length === 0 ? undefined : end),
    cell: ({ permission: { range_end: end } }) => (isOpenEnd(end) ? '<open ended>' : end),
  },
]

type UserRoleRow = PermissionRow & { user: string }

const permissionRows = (role: string, response: AuthRoleGetResponse): readonly PermissionRow[] =>
  permissionsOf(role, response).map((permission) => ({ role, permission }))

const userColumns: readonly Column<{ user: string; roles: readonly string[] }>[] = [
  nameColumn('user', ({ user }) => user),
  {
    name: 'roles',
    isLeft: true,
    value: ({ roles }) => roles,
    cell: ({ roles }) => roles.map((role) => shownText(Buffer.from(role))),
  },
]
