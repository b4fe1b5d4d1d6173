// This module defines the columns of `top` for every output format and for the live screen.

import {
  finiteBoundMs,
  formatLatencyBounds,
  type LatencyBounds,
} from '../../../health/metrics/histogram.js'
import { formatNumber } from '../../../platform/plural.js'
import type { Column } from '../../output/columns/column.js'
import { humanSize } from '../../output/text/numbers.js'
import { formatKeyCount, formatRate } from '../../ui/model/format.js'
import type { TopFinding } from './findings/finding.js'
import type { CallRow, KeyRow, MemberRow, PrefixRow } from './report.js'

const rateColumn = <Name extends string>(
  name: Name,
  title: string,
): Column<Readonly<Record<Name, number | undefined>>> => ({
  name,
  title,
  value: (row) => row[name],
  cell(row) {
    const rate = row[name]
    return rate === undefined ? undefined : formatRate(rate)
  },
})

export function formatByteRate(rate: number): string {
  if (rate < 0) return `-${formatByteRate(-rate)}`
  return rate < 1 ? `${formatRate(rate)} B` : humanSize(Math.round(rate))
}

const byteRateColumn = <Name extends string>(
  name: Name,
  title: string,
): Column<Readonly<Record<Name, number | undefined>>> => ({
  ...rateColumn(name, title),
  cell(row) {
    const rate = row[name]
    return rate === undefined ? undefined : formatByteRate(rate)
  },
})

function latencyColumn(
  name: string,
  title: string,
  boundsOf: (row: MemberRow) => LatencyBounds | undefined,
): Column<MemberRow> {
  return {
    name,
    title,
    value(row) {
      const bounds = boundsOf(row)
      return bounds && finiteBoundMs(bounds)
    },
    cell(row) {
      const bounds = boundsOf(row)
      return bounds && formatLatencyBounds(bounds)
    },
  }
}

/** Formats a size and its quota as `1.4 of 2.1 GB` or `20 kB of 2.1 GB`. */
function formatUsage({ sizeBytes, quotaBytes }: MemberRow): string | undefined {
  if (sizeBytes === undefined) return undefined
  if (quotaBytes === undefined) return humanSize(sizeBytes)
  const [size, quota] = [humanSize(sizeBytes), humanSize(quotaBytes)]
  const [number, unit] = size.split(' ')
  return `${quota.endsWith(` ${unit}`) ? number : size} of ${quota}`
}

/** The columns for people. `memberDataColumns` adds what their cells combine or leave out. */
export const memberColumns: readonly Column<MemberRow>[] = [
  {
    name: 'member',
    isLeftAligned: true,
    value: ({ name }) => name,
    cell: ({ name, isLeader }) => (isLeader ? `${name} leader` : name),
  },
  rateColumn('readsPerSecond', 'READS/S'),
  rateColumn('writesPerSecond', 'WRITES/S'),
  latencyColumn('fsyncP99Ms', 'FSYNC P99', ({ fsyncP99 }) => fsyncP99),
  latencyColumn('commitP99Ms', 'COMMIT P99', ({ commitP99 }) => commitP99),
  {
    name: 'watchers',
    fit: { minorRank: 2 },
    value: ({ watchers }) => watchers,
    cell: ({ watchers }) => (watchers === undefined ? undefined : formatNumber(watchers)),
  },
  { name: 'dbSize', title: 'DATABASE', value: ({ sizeBytes }) => sizeBytes, cell: formatUsage },
  { ...byteRateColumn('sentBytesPerSecond', 'SENT/S'), fit: { minorRank: 1 } },
]

export const memberDataColumns: readonly Column<MemberRow>[] = [
  ...memberColumns,
  { name: 'quota', value: ({ quotaBytes }) => quotaBytes },
  { name: 'id', isLeftAligned: true, value: ({ id }) => id },
  { name: 'isLeader', value: ({ isLeader }) => isLeader },
]

export const prefixColumns: readonly Column<PrefixRow>[] = [
  {
    name: 'prefix',
    fit: { narrowing: 'middle' },
    isLeftAligned: true,
    value: ({ prefix }) => prefix,
    cell: ({ prefix }) => prefix ?? '(others)',
  },
  rateColumn('writesPerSecond', 'WRITES/S'),
  byteRateColumn('bytesPerSecond', 'BYTES/S'),
  {
    name: 'keys',
    fit: { minorRank: 2 },
    value: ({ keys }) => keys,
    cell: formatKeyCount,
  },
  {
    name: 'unchangedPercent',
    title: 'UNCHANGED',
    value: ({ unchangedPercent }) => unchangedPercent,
    cell: ({ unchangedPercent: percent }) => (percent === undefined ? undefined : `${percent}%`),
  },
  { ...byteRateColumn('growthBytesPerSecond', 'GROWTH/S'), fit: { minorRank: 1 } },
]

export const prefixDataColumns: readonly Column<PrefixRow>[] = [
  ...prefixColumns,
  { name: 'writes', value: ({ writes }) => writes },
  { name: 'deletions', value: ({ deletions }) => deletions },
]

export const callColumns: readonly Column<CallRow>[] = [
  { name: 'call', isLeftAligned: true, value: ({ call }) => call },
  rateColumn('callsPerSecond', 'CALLS/S'),
  {
    name: 'busiestMember',
    title: 'BUSIEST MEMBER',
    value: ({ busiestMember }) => busiestMember,
    cell: ({ busiestMember, busiestPercent }) => `${busiestMember} ${busiestPercent}%`,
  },
]

export const callDataColumns: readonly Column<CallRow>[] = [
  ...callColumns,
  { name: 'busiestPercent', value: ({ busiestPercent }) => busiestPercent },
]

export const keyColumns: readonly Column<KeyRow>[] = [
  { name: 'key', title: 'DOMINANT KEY', isLeftAligned: true, value: ({ key }) => key },
  rateColumn('writesPerSecond', 'WRITES/S'),
  byteRateColumn('bytesPerSecond', 'BYTES/S'),
  { name: 'manager', title: 'FIELD MANAGER', value: ({ manager }) => manager },
]

export const keyDataColumns: readonly Column<KeyRow>[] = [
  ...keyColumns,
  { name: 'object', isLeftAligned: true, value: ({ object }) => object },
]

export const findingColumns: readonly Column<TopFinding>[] = [
  { name: 'problem', isLeftAligned: true, value: ({ problem }) => problem },
  { name: 'message', isLeftAligned: true, value: ({ message }) => message },
  { name: 'remedy', isLeftAligned: true, value: ({ remedy }) => remedy },
]
