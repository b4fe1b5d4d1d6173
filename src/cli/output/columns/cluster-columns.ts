// This module defines the columns of etcdctl's tables for endpoints and snapshot files. The simple
// format prints the same cells on one line, separated by commas.
import type { ResponseHeader, StatusResponse } from '../../../protocol/etcd/gen/rpc.js'
import { hexId } from '../../../protocol/etcd/ids.js'
import type { ResultOf } from '../result.js'
import { humanSize, notInUsePercent } from '../text/numbers.js'
import { booleanKind, bytesKind, type Column, idKind } from './column.js'
import { parseInteger } from './value.js'

type StatusRow = ResultOf<'endpointStatus'>['rows'][number]

const memberId = ({ response }: StatusRow): string => response.header?.member_id ?? '0'

function sizeColumn(name: string, title: string, field: keyof StatusResponse & `dbSize${string}`) {
  const value = ({ response }: StatusRow) => parseInteger(response[field])
  const cell = (row: StatusRow) => humanSize(row.response[field])
  return { name, title, kind: bytesKind, value, cell }
}

const notInUseText = ({ response: { dbSizeInUse, dbSize } }: StatusRow): string =>
  notInUsePercent(dbSizeInUse, dbSize)

/** The column that identifies a row of the endpoint commands. */
export const endpointColumn: Column<{ endpoint: string }> = {
  name: 'endpoint',
  fit: { narrowing: 'middle' },
  value: ({ endpoint }) => endpoint,
}

/** Returns the column for the cluster that has sent a response. A proxy may send no ID. */
export const clusterIdColumn = <Row>(
  headerOf: (row: Row) => ResponseHeader | undefined,
): Column<Row> => ({
  name: 'clusterId',
  kind: idKind,
  isNamedOnly: true,
  value(row) {
    const id = headerOf(row)?.cluster_id ?? '0'
    return id === '0' ? undefined : hexId(id)
  },
})

/** The columns of `endpoint status`. */
const statusColumns: readonly Column<StatusRow>[] = [
  endpointColumn,
  { name: 'id', kind: idKind, value: (row) => hexId(memberId(row)) },
  { name: 'version', fit: { minorRank: 8 }, value: ({ response }) => response.version },
  {
    name: 'storageVersion',
    fit: { minorRank: 1 },
    value: ({ response }) => response.storageVersion,
  },
  sizeColumn('dbSize', 'DB SIZE', 'dbSize'),
  { ...sizeColumn('dbSizeInUse', 'IN USE', 'dbSizeInUse'), fit: { minorRank: 5 } },
  {
    name: 'notInUsePercent',
    title: 'PERCENTAGE NOT IN USE',
    fit: { minorRank: 2 },
    value: (row) => Number.parseInt(notInUseText(row), 10),
    cell: (row) => notInUseText(row),
  },
  // Before etcd 3.6, the response has no quota.
  { ...sizeColumn('quota', 'QUOTA', 'dbSizeQuota'), fit: { minorRank: 4, defaultCell: '0 B' } },
  { name: 'isLeader', kind: booleanKind, value: (row) => row.response.leader === memberId(row) },
  {
    name: 'isLearner',
    kind: booleanKind,
    fit: { defaultCell: 'false' },
    value: ({ response }) => response.isLearner,
  },
  {
    name: 'raftTerm',
    fit: { minorRank: 6 },
    value: ({ response }) => parseInteger(response.raftTerm),
  },
  {
    name: 'raftIndex',
    fit: { minorRank: 7 },
    value: ({ response }) => parseInteger(response.raftIndex),
  },
  {
    name: 'raftAppliedIndex',
    fit: { minorRank: 3 },
    value: ({ response }) => parseInteger(response.raftAppliedIndex),
  },
  {
    name: 'errors',
    fit: { narrowing: 'wrap' },
    value: ({ response }) => response.errors,
  },
  {
    name: 'downgradeTargetVersion',
    value: ({ response }) => response.downgradeInfo?.targetVersion ?? '',
  },
  {
    name: 'downgradeEnabled',
    kind: booleanKind,
    fit: { defaultCell: 'false' },
    value: ({ response }) => response.downgradeInfo?.enabled ?? false,
  },
  {
    name: 'revision',
    isNamedOnly: true,
    value: ({ response }) => parseInteger(response.header?.revision ?? '0'),
  },
  clusterIdColumn(({ response }) => response.header),
]

/** The columns that etcdctl 3.6 added. Some are in the middle, which moved the others. */
const newerStatusNames = [
  'storageVersion',
  'dbSizeInUse',
  'notInUsePercent',
  'quota',
  'downgradeTargetVersion',
  'downgradeEnabled',
]

export const statusColumnsOf = ({
  hasLegacyColumns,
}: Partial<ResultOf<'endpointStatus'>>): readonly Column<StatusRow>[] =>
  statusColumns.map((column) =>
    hasLegacyColumns && newerStatusNames.includes(column.name)
      ? { ...column, isNamedOnly: true }
      : column,
  )

/** The columns of `endpoint hashkv`. */
export const hashKvColumns: readonly Column<ResultOf<'endpointHashKv'>['rows'][number]>[] = [
  endpointColumn,
  { name: 'hash', fit: { isRequired: true }, value: ({ response }) => response.hash },
  { name: 'hashRevision', value: ({ response }) => parseInteger(response.hash_revision) },
]

export const fileColumn: Column<{ file: string }> = {
  name: 'file',
  isLeftAligned: true,
  fit: { isRequired: true, narrowing: 'middle' },
  value: ({ file }) => file,
}

export const snapshotStatusColumns: readonly Column<ResultOf<'snapshotStatus'>['rows'][number]>[] =
  [
    { name: 'hash', value: ({ status }) => status.hash.toString(16) },
    { name: 'revision', value: ({ status }) => status.revision },
    { name: 'totalKeys', value: ({ status }) => status.totalKey },
    {
      name: 'totalSize',
      kind: bytesKind,
      value: ({ status }) => status.totalSize,
      cell: ({ status }) => humanSize(status.totalSize),
    },
    { name: 'version', value: ({ status }) => status.version },
  ]

export const snapshotHashKvColumns: readonly Column<ResultOf<'snapshotHashKv'>['hash']>[] = [
  { name: 'hash', value: ({ hash }) => hash },
  { name: 'hashRevision', value: ({ hashRevision }) => hashRevision },
  { name: 'compactRevision', value: ({ compactRevision }) => compactRevision },
]
