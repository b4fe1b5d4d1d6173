// This module renders the cluster view of the web UI: the status of the members, charts of their
// metrics since the UI started, and the findings of `tsctl doctor`.
import type { JSX } from 'preact'
import { useState } from 'preact/hooks'
import {
  escapeInvisible,
  formatCount,
  formatNumber,
  formatSize,
  formatTime,
} from '../model/format.js'
import type {
  ClusterHealth as ClusterResult,
  Finding,
  HealthSample,
  MemberHealth,
} from '../model/protocol.js'
import { BackupSummary } from './backup-status.js'
import { CopyableCommand, ErrorMessage, Icon, ScrollArea } from './components.js'
import { useApp, useQuery } from './hooks.js'

export function ClusterView(): JSX.Element {
  const { result: health, error } = useApp().cluster
  if (health === undefined) {
    return <main class="cluster">{error !== undefined && <ErrorMessage error={error} />}</main>
  }
  return (
    <main class="cluster">
      <section class="whole">
        <h1>
          <i class={`dot ${health.state}`} /> {health.verdict}
        </h1>
        <MemberTable members={health.members} />
        <BackupSummary />
      </section>
      <Plots health={health} />
      <Findings key={healthFingerprint(health)} />
    </main>
  )
}

/**
 * Returns a string that changes when a member fails or recovers. The string is used as the `key`
 * prop of `Findings`, so a change remounts that component and reruns its checks.
 */
const healthFingerprint = ({ state, members }: ClusterResult): string =>
  JSON.stringify([state === 'bad', members.map(({ problem, warnings }) => [!problem, warnings])])

const columnTitles = [
  'Member',
  'Address',
  'Role',
  'Version',
  'DB size',
  'In use',
  'Of quota',
  'Raft lag',
]

const MemberTable = ({ members }: { members: readonly MemberHealth[] }): JSX.Element => (
  <ScrollArea label="Members">
    <table>
      <thead>
        <tr>
          {[...columnTitles, 'Round trip'].map((title, index) => (
            <th key={title} class={index > 3 ? 'figure' : ''}>
              {title}
            </th>
          ))}
        </tr>
      </thead>
      <tbody>
        {members.map((member) => (
          <MemberRow key={member.address + member.name} member={member} />
        ))}
      </tbody>
    </table>
  </ScrollArea>
)

function MemberRow({ member }: { member: MemberHealth }): JSX.Element {
  const { size: bytes, inUse, quota, raftLag, roundTripMs, warnings, problem } = member
  const hasStatus = bytes !== undefined && inUse !== undefined
  const isHealthy = warnings.length === 0 && roundTripMs !== undefined
  const quotaPercent = hasStatus && quota !== undefined ? (100 * bytes) / quota : undefined
  return (
    <tr>
      <td>
        <i class={`dot ${hasStatus ? (isHealthy ? 'good' : 'worse') : 'bad'}`} />{' '}
        <b>{escapeInvisible(member.name)}</b>
      </td>
      <td class="mono">{escapeInvisible(member.address)}</td>
      {hasStatus ? (
        <>
          <td>
            {member.role}
            {warnings.length > 0 && <b class="bad"> {warnings.join(', ')}</b>}
          </td>
          <td>{member.version}</td>
          <td class="figure">{formatSize(bytes)}</td>
          <td class="figure">{formatSize(inUse)}</td>
          <td class="figure">
            {quotaPercent !== undefined && (
              <>
                <span class="meter">
                  <i
                    class={quotaPercent > 80 ? 'bad' : ''}
                    style={{ width: `${Math.min(100, quotaPercent)}%` }}
                  />
                </span>
                {quotaPercent.toFixed(quotaPercent < 1 ? 1 : 0)} %
              </>
            )}
          </td>
          <td class="figure">{raftLag}</td>
          <td class="figure">
            {roundTripMs === undefined ? 'late' : `${roundTripMs.toFixed(1)} ms`}
          </td>
        </>
      ) : (
        <td colSpan={7} class="bad">
          {escapeInvisible(problem ?? 'no response')}
        </td>
      )}
    </tr>
  )
}

interface Plot {
  readonly title: string
  readonly unit: string
  /** The series, one for each line. A value is null where there was no response. */
  readonly lines: readonly { name: string; values: readonly (number | null)[] }[]
  readonly fractionDigits: number
}

function buildPlots({ samples, members }: ClusterResult): readonly Plot[] {
  const names = members.map(({ name }) => name)
  const seriesPerMember = (
    metric: (metrics: { roundTripMs: number; raftLag: number; size: number }) => number,
  ) =>
    names.map((name) => ({
      name,
      values: samples.map((sample) => {
        const member = sample.members[name]
        return member ? metric(member) : null
      }),
    }))
  const writes = samples.map((sample, index) => writesPerSecond(samples[index - 1], sample))
  return [
    {
      title: 'Writes',
      unit: '/s',
      fractionDigits: 1,
      lines: [{ name: 'cluster', values: writes }],
    },
    {
      title: 'Round trip',
      unit: ' ms',
      fractionDigits: 1,
      lines: seriesPerMember(({ roundTripMs }) => roundTripMs),
    },
    {
      title: 'Raft lag',
      unit: '',
      fractionDigits: 0,
      lines: seriesPerMember(({ raftLag }) => raftLag),
    },
    {
      title: 'DB size',
      unit: ' MB',
      fractionDigits: 1,
      lines: seriesPerMember((metrics) => metrics.size / 1e6),
    },
  ]
}

function writesPerSecond(
  before: HealthSample | undefined,
  { time, revision }: HealthSample,
): number | null {
  if (before === undefined || before.revision === null || revision === null) return null
  return Math.max(0, ((revision - before.revision) * 1000) / Math.max(1, time - before.time))
}

function Plots({ health }: { health: ClusterResult }): JSX.Element {
  /** The index of the sample under the pointer, which is marked in all charts. */
  const [hoveredIndex, setHoveredIndex] = useState<number>()
  const { samples, members } = health
  const firstTime = samples[0]?.time
  return (
    <section class="plots">
      <h2>
        Since {firstTime === undefined ? 'now' : formatTime(firstTime, Date.now())}
        <span class="grow" />
        {members.map(({ name }, index) => (
          <span key={name} class={`line${index % 3}`}>
            {escapeInvisible(name)}
          </span>
        ))}
      </h2>
      <div class="grid">
        {buildPlots(health).map((plot) => (
          <PlotView
            key={plot.title}
            plot={plot}
            samples={samples}
            hoveredIndex={hoveredIndex}
            onHover={setHoveredIndex}
          />
        ))}
      </div>
    </section>
  )
}

const [plotWidth, plotHeight, plotLeft] = [400, 120, 34]

interface PlotProps {
  plot: Plot
  samples: readonly HealthSample[]
  hoveredIndex: number | undefined
  onHover(index: number | undefined): void
}

function PlotView({ plot, samples, hoveredIndex, onHover }: PlotProps): JSX.Element {
  const { lines, fractionDigits, unit } = plot
  const values = lines.flatMap((line) => line.values.filter((value) => value !== null))
  const axisMax = roundAxisMax(Math.max(0, ...values))
  const lastIndex = Math.max(1, samples.length - 1)
  const x = (index: number): number => plotLeft + (index / lastIndex) * (plotWidth - plotLeft - 4)
  const y = (value: number): number => plotHeight - 18 - (value / axisMax) * (plotHeight - 26)
  const displayedIndex = hoveredIndex ?? samples.length - 1
  const onPointerMove = (event: PointerEvent): void => {
    const bounds = (event.currentTarget as Element).getBoundingClientRect()
    const pointerX = ((event.clientX - bounds.left) / bounds.width) * plotWidth
    const index = Math.round(((pointerX - plotLeft) / (plotWidth - plotLeft - 4)) * lastIndex)
    onHover(Math.max(0, Math.min(samples.length - 1, index)))
  }
  const time = samples[displayedIndex]?.time
  return (
    <figure>
      <figcaption>
        {plot.title}
        <span>
          {hoveredIndex !== undefined && time !== undefined && (
            <span class="dim">{formatTime(time, Date.now())} </span>
          )}
          {lines.map(({ name, values: series }, index) => (
            <b key={name} class={`line${index % 3}`}>
              {series[displayedIndex]?.toFixed(fractionDigits) ?? '–'}{' '}
            </b>
          ))}
          {unit}
        </span>
      </figcaption>
      <svg
        viewBox={`0 0 ${plotWidth} ${plotHeight}`}
        aria-hidden="true"
        onPointerMove={onPointerMove}
        onPointerLeave={() => onHover(undefined)}
      >
        {[0, axisMax / 2, axisMax].map((value) => (
          <g key={value}>
            <path class="rule" d={`M${plotLeft} ${y(value)}H${plotWidth - 4}`} />
            <text x={plotLeft - 5} y={y(value) + 3} text-anchor="end">
              {formatNumber(value)}
            </text>
          </g>
        ))}
        {lines.map(({ name, values: series }, index) => (
          <path key={name} class={`plotted line${index % 3}`} d={seriesPath(series, x, y)} />
        ))}
        {hoveredIndex !== undefined && (
          <path class="pointed" d={`M${x(hoveredIndex)} 4V${plotHeight - 18}`} />
        )}
        {samples.length > 1 && (
          <>
            <text x={plotLeft} y={plotHeight - 4}>
              {formatTime(samples[0]?.time ?? 0, Date.now())}
            </text>
            <text x={plotWidth - 4} y={plotHeight - 4} text-anchor="end">
              {formatTime(samples.at(-1)?.time ?? 0, Date.now())}
            </text>
          </>
        )}
      </svg>
    </figure>
  )
}

/**
 * Returns the SVG path of a series. A missing value leaves a gap instead of being drawn as zero.
 */
function seriesPath(
  values: readonly (number | null)[],
  x: (index: number) => number,
  y: (value: number) => number,
): string {
  let isDrawing = false
  return values
    .map((value, index) => {
      const step =
        value === null
          ? ''
          : `${isDrawing ? 'L' : 'M'}${x(index).toFixed(1)} ${y(value).toFixed(1)}`
      isDrawing = value !== null
      return step
    })
    .join('')
}

function roundAxisMax(value: number): number {
  const unit = 10 ** Math.floor(Math.log10(Math.max(value, 1)))
  return ([1, 2, 5, 10].find((factor) => factor * unit >= value) ?? 10) * unit
}

function Findings(): JSX.Element {
  const [runCount, setRunCount] = useState(0)
  const { sessionInfo } = useApp()
  const { result: report, error, isSlow } = useQuery('findings', {}, runCount)
  const findings = report?.findings ?? []
  const problems = findings.filter(({ result }) => result !== 'ok')
  const passedChecks = findings.filter(({ result }) => result === 'ok')
  return (
    <section class="findings">
      <h2>
        Findings
        {report !== undefined && (
          <span class="dim">{formatCount(passedChecks.length, 'check is', 'checks are')} fine</span>
        )}
        <span class="grow" />
        <button type="button" class="quiet" onClick={() => setRunCount(runCount + 1)}>
          Check again
        </button>
      </h2>
      {isSlow && <p class="late">Checking…</p>}
      {error !== undefined && <ErrorMessage error={error} />}
      {report !== undefined && problems.length === 0 && (
        <p>
          <Icon name="good" /> Nothing to do.
        </p>
      )}
      {problems.map((finding) => (
        <ProblemFinding key={finding.step + finding.seen} finding={finding} />
      ))}
      {passedChecks.length > 0 && (
        <details>
          <summary>All checks</summary>
          <dl>
            {passedChecks.map(({ step, seen }) => [
              <dt key={`${step}${seen}`}>{step}</dt>,
              <dd key={seen}>{escapeInvisible(seen)}</dd>,
            ])}
          </dl>
        </details>
      )}
      <CopyableCommand text={`${sessionInfo.command} doctor`} />
    </section>
  )
}

const ProblemFinding = ({
  finding: { step, result, seen, remedy },
}: {
  finding: Finding
}): JSX.Element => (
  <div class={`finding ${result}`}>
    <p>
      <Icon name="warning" /> <b>{step}</b> {escapeInvisible(seen)}
    </p>
    {remedy !== undefined && <p class="dim wrap">{escapeInvisible(remedy)}</p>}
  </div>
)
