// This module defines the columns of etcdctl's tables for endpoints and snapshot files. The simple
// format prints the same cells on one line, separated by commas.
import type { StatusResponse } from '../../protocol/etcd/gen/rpc.js'
import type { Column } from './column.js'
import { hexId, humanSize, notInUsePercent } from './numbers.js'
import type { ResultOf } from './result.js'
import { parseInteger } from './value.js'

type StatusRow = ResultOf<'endpointStatus'>['rows'][number]

const memberId = ({ response }: StatusRow): string => response.header?.member_id ?? '0'

function sizeColumn(name: string, title: string, field: keyof StatusResponse & `dbSize${string}`) {
  const value = ({ response }: StatusRow) => parseInteger(response[field])
  return { name, title, value, cell: (row: StatusRow) => humanSize(row.response[field]) }
}

const notInUseText = ({ response: { dbSizeInUse, dbSize } }: StatusRow): string =>
  notInUsePercent(dbSizeInUse, dbSize)

/** The columns of `endpoint status`. */
export const statusColumns: readonly Column<StatusRow>[] = [
  { name: 'endpoint', value: ({ endpoint }) => endpoint },
  { name: 'id', value: (row) => hexId(memberId(row)) },
  { name: 'version', value: ({ response }) => response.version },
  { name: 'storageVersion', value: ({ response }) => response.storageVersion },
  sizeColumn('dbSize', 'DB SIZE', 'dbSize'),
  sizeColumn('dbSizeInUse', 'IN USE', 'dbSizeInUse'),
  {
    name: 'notInUsePercent',
    title: 'PERCENTAGE NOT IN USE',
    value: (row) => Number.parseInt(notInUseText(row), 10),
    cell: (row) => notInUseText(row),
  },
  sizeColumn('quota', 'QUOTA', 'dbSizeQuota'),
  { name: 'isLeader', value: (row) => row.response.leader === memberId(row) },
  { name: 'isLearner', value: ({ response }) => response.isLearner },
  { name: 'raftTerm', value: ({ response }) => parseInteger(response.raftTerm) },
  { name: 'raftIndex', value: ({ response }) => parseInteger(response.raftIndex) },
  { name: 'raftAppliedIndex', value: ({ response }) => parseInteger(response.raftAppliedIndex) },
  { name: 'errors', value: ({ response }) => response.errors },
  {
    name: 'downgradeTargetVersion',
    value: ({ response }) => response.downgradeInfo?.targetVersion ?? '',
  },
  { name: 'downgradeEnabled', value: ({ response }) => response.downgradeInfo?.enabled ?? false },
]

/** The columns of `endpoint hashkv`. */
export const hashKvColumns: readonly Column<ResultOf<'endpointHashKv'>['rows'][number]>[] = [
  { name: 'endpoint', value: ({ endpoint }) => endpoint },
  { name: 'hash', value: ({ response }) => response.hash },
  { name: 'hashRevision', value: ({ response }) => parseInteger(response.hash_revision) },
]

export const snapshotStatusColumns: readonly Column<ResultOf<'snapshotStatus'>['status']>[] = [
  { name: 'hash', value: ({ hash }) => hash.toString(16) },
  { name: 'revision', value: ({ revision }) => revision },
  { name: 'totalKeys', value: ({ totalKey }) => totalKey },
  {
    name: 'totalSize',
    value: ({ totalSize }) => totalSize,
    cell: ({ totalSize }) => humanSize(totalSize),
  },
  { name: 'version', value: ({ version }) => version },
]

export const snapshotHashKvColumns: readonly Column<ResultOf<'snapshotHashKv'>['hash']>[] = [
  { name: 'hash', value: ({ hash }) => hash },
  { name: 'hashRevision', value: ({ hashRevision }) => hashRevision },
  { name: 'compactRevision', value: ({ compactRevision }) => compactRevision },
]
