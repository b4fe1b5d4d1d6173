// This module defines the columns of `top` for every output format and for the live screen.

import { formatLatencyBounds, type LatencyBounds } from '../../../connection/metrics/histogram.js'
import type { Column } from '../../output/column.js'
import { humanSize } from '../../output/numbers.js'
import { formatNumber } from '../../ui/model/format.js'
import type { TopFinding } from './findings.js'
import type { MemberRow, PrefixRow } from './report.js'

/** Formats a rate without hiding a small one as 0. */
function formatRate(rate: number | undefined): string | undefined {
  if (rate === undefined) return undefined
  if (rate >= 10 || rate === 0) return formatNumber(Math.round(rate))
  return rate >= 0.1 ? rate.toFixed(1) : rate.toPrecision(1)
}

const rateColumn = <Name extends string>(
  name: Name,
  title: string,
): Column<Readonly<Record<Name, number | undefined>>> => ({
  name,
  title,
  value: (row) => row[name],
  cell: (row) => formatRate(row[name]),
})

/** The value is the bucket's upper bound, or the lower bound of the last bucket, which has none. */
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
      return bounds && (Number.isFinite(bounds.atMostMs) ? bounds.atMostMs : bounds.aboveMs)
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
    value: ({ watchers }) => watchers,
    cell: ({ watchers }) => (watchers === undefined ? undefined : formatNumber(watchers)),
  },
  { name: 'dbSize', title: 'DATABASE', value: ({ sizeBytes }) => sizeBytes, cell: formatUsage },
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
    isLeftAligned: true,
    value: ({ prefix }) => prefix,
    cell: ({ prefix }) => prefix ?? '(others)',
  },
  rateColumn('writesPerSecond', 'WRITES/S'),
  {
    name: 'bytesPerSecond',
    title: 'BYTES/S',
    value: ({ bytesPerSecond }) => bytesPerSecond,
    cell: ({ bytesPerSecond: rate }) =>
      rate < 1 ? `${formatRate(rate)} B` : humanSize(Math.round(rate)),
  },
  {
    name: 'keys',
    value: ({ keys }) => keys,
    cell: ({ keys, isKeyCountExact }) =>
      isKeyCountExact ? formatNumber(keys) : `~${formatNumber(Number(keys.toPrecision(2)))}`,
  },
  {
    name: 'unchangedPercent',
    title: 'UNCHANGED',
    value: ({ unchangedPercent }) => unchangedPercent,
    cell: ({ unchangedPercent: percent }) => (percent === undefined ? undefined : `${percent}%`),
  },
]

export const prefixDataColumns: readonly Column<PrefixRow>[] = [
  ...prefixColumns,
  { name: 'writes', value: ({ writes }) => writes },
  { name: 'deletions', value: ({ deletions }) => deletions },
]

export const findingColumns: readonly Column<TopFinding>[] = [
  { name: 'problem', isLeftAligned: true, value: ({ problem }) => problem },
  { name: 'message', isLeftAligned: true, value: ({ message }) => message },
  { name: 'remedy', isLeftAligned: true, value: ({ remedy }) => remedy },
]
