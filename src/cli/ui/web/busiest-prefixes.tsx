// This module renders the prefixes that are written most, with the findings of `tsctl top`.
import type { JSX } from 'preact'
import { humanSize } from '../../output/text/numbers.js'
import { escapeInvisible, formatKeyCount, formatRate, parentDirectory } from '../model/format.js'
import type { ClusterActivity, PrefixActivity, PrefixOrder } from '../model/protocol.js'
import { CopyableCommand, ErrorMessage, Problem, Table } from './components.js'
import { useApp } from './hooks.js'
import { formatRoute } from './route.js'

interface BusiestPrefixesProps {
  activity: ClusterActivity | undefined
  error: Error | undefined
  order: PrefixOrder
  setOrder(order: PrefixOrder): void
}

const figureTitles = ['Writes/s', 'Bytes/s', 'Keys', 'Unchanged']

export function BusiestPrefixes({
  activity,
  error,
  order,
  setOrder,
}: BusiestPrefixesProps): JSX.Element {
  const { sessionInfo } = useApp()
  const { seconds = 0, prefixes, findings = [] } = activity ?? {}
  return (
    <section class="busiest">
      <h2>
        Busiest prefixes by
        <select
          aria-label="Rank the prefixes by"
          value={order}
          onChange={({ currentTarget: { value } }) =>
            setOrder(value === 'writes' ? 'writes' : 'bytes')
          }
        >
          <option>bytes</option>
          <option>writes</option>
        </select>
        {error === undefined && (
          <span class="dim">{seconds === 0 ? 'measuring…' : `last ${seconds} s`}</span>
        )}
      </h2>
      {error !== undefined && <ErrorMessage error={error} />}
      {seconds > 0 && prefixes === undefined && <p class="dim">The writes are unknown.</p>}
      {prefixes?.length === 0 && <p class="dim">No writes were seen.</p>}
      {prefixes !== undefined && prefixes.length > 0 && (
        <Table
          label="Busiest prefixes"
          titles={['Prefix', ...figureTitles, 'Trend']}
          titleClass={(column) => (column > 0 && column <= figureTitles.length ? 'figure' : '')}
        >
          {prefixes.map((row) => (
            <PrefixRow key={row.prefix ?? ''} row={row} />
          ))}
        </Table>
      )}
      {findings.map(({ message, remedy }) => (
        <Problem key={message} remedy={remedy}>
          {escapeInvisible(message)}
        </Problem>
      ))}
      <CopyableCommand
        text={`${sessionInfo.command} top${order === 'bytes' ? '' : ` --sort-by ${order}`}`}
      />
    </section>
  )
}

function PrefixRow({ row }: { row: PrefixActivity }): JSX.Element {
  const { prefix, unchangedPercent } = row
  return (
    <tr>
      <td class="mono">{prefix === undefined ? '(others)' : <PrefixLink prefix={prefix} />}</td>
      <td class="figure">{formatRate(row.writesPerSecond)}</td>
      <td class="figure">{humanSize(row.bytesPerSecond)}</td>
      <td class="figure">{formatKeyCount(row)}</td>
      <td class="figure">{unchangedPercent === undefined ? '–' : `${unchangedPercent} %`}</td>
      <td>
        <Sparkline values={row.recentRates} />
      </td>
    </tr>
  )
}

function PrefixLink({ prefix }: { prefix: string }): JSX.Element {
  const { route } = useApp()
  const target = prefix.endsWith('/')
    ? { in: prefix }
    : { in: parentDirectory(prefix), key: prefix }
  const href = formatRoute({ view: 'keys', of: route.of, ...target })
  return <a href={href}>{escapeInvisible(prefix)}</a>
}

const [barWidth, barHeightMax] = [6, 14]

function Sparkline({ values }: { values: readonly number[] }): JSX.Element {
  const highest = Math.max(1, ...values)
  const bars = values.map((value, index) => {
    const height = Math.max(1, Math.round((value / highest) * barHeightMax))
    return `M${index * barWidth} ${barHeightMax}v${-height}h${barWidth - 1}v${height}z`
  })
  return (
    <svg class="sparkline" width={10 * barWidth} height={barHeightMax} aria-hidden="true">
      <path d={bars.join('')} />
    </svg>
  )
}
