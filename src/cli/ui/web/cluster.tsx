// This module renders the cluster view of the web UI: the status of the members, charts of their
// metrics, the busiest prefixes, and the findings of `tsctl doctor`.

import type { JSX } from 'preact'
import { useState } from 'preact/hooks'
import { formatCount } from '../../../platform/plural.js'
import { humanSize } from '../../output/text/numbers.js'
import { writesPerSecond } from '../model/cluster/write-rate.js'
import { escapeInvisible, formatTime } from '../model/format.js'
import type {
  ActivitySample,
  ClusterActivity,
  ClusterHealth as ClusterResult,
  MemberHealth,
  PrefixOrder,
} from '../model/protocol.js'
import { BackupSummary } from './backup-status.js'
import { BusiestPrefixes } from './busiest-prefixes.js'
import { CopyableCommand, ErrorMessage, Icon, Meter, Problem, Table } from './components.js'
import { memberState } from './health-bar.js'
import { useApp } from './hooks.js'
import { type Plot, Plots } from './plots.js'
import { useQuery } from './use-query.js'

const activityPollIntervalMs = 1000

export function ClusterView(): JSX.Element {
  const { cluster } = useApp()
  const health = cluster.result
  const [order, setOrder] = useState<PrefixOrder>('bytes')
  const activityQuery = useQuery('activity', { order }, { pollMs: activityPollIntervalMs })
  const activity = activityQuery.error ? undefined : activityQuery.last?.result
  if (health === undefined) {
    const { error } = cluster
    return <main class="cluster">{error !== undefined && <ErrorMessage error={error} />}</main>
  }
  const names = health.members.map(({ name }) => name)
  return (
    <main class="cluster">
      <section class="whole">
        <h1>
          <i class={`dot ${health.state}`} /> {health.verdict}
        </h1>
        <MemberTable members={health.members} />
        <BackupSummary />
      </section>
      <div class="activity">
        <BusiestPrefixes
          activity={activity}
          error={activityQuery.error}
          order={order}
          setOrder={setOrder}
        />
        <Plots
          title="Activity"
          plots={activity === undefined ? [] : buildActivityPlots(activity, names)}
          samples={activity?.samples ?? []}
          names={names}
        />
        <Plots title="Status" plots={buildPlots(health)} samples={health.samples} names={names} />
      </div>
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

const textTitles = ['Member', 'Address', 'Role', 'Version']
const figureTitles = ['DB size', 'In use', 'Quota used', 'Raft lag', 'Round trip']

const MemberTable = ({ members }: { members: readonly MemberHealth[] }): JSX.Element => (
  <Table
    label="Members"
    titles={[...textTitles, ...figureTitles]}
    titleClass={(column) => (column < textTitles.length ? '' : 'figure')}
  >
    {members.map((member) => (
      <MemberRow key={member.address + member.name} member={member} />
    ))}
  </Table>
)

function MemberRow({ member }: { member: MemberHealth }): JSX.Element {
  const { size: bytes, inUse, quota, raftLag, roundTripMs, warnings, problem } = member
  const hasStatus = bytes !== undefined && inUse !== undefined
  const quotaPercent = hasStatus && quota !== undefined ? (100 * bytes) / quota : undefined
  return (
    <tr>
      <td>
        <i class={`dot ${memberState(member)}`} /> <b>{escapeInvisible(member.name)}</b>
      </td>
      <td class="mono">{escapeInvisible(member.address)}</td>
      {hasStatus ? (
        <>
          <td>
            {member.role}
            {warnings.length > 0 && <b class="bad"> {warnings.join(', ')}</b>}
          </td>
          <td>{member.version}</td>
          <td class="figure">{humanSize(bytes)}</td>
          <td class="figure">{humanSize(inUse)}</td>
          <td class="figure">
            {quotaPercent === undefined ? (
              '–'
            ) : (
              <>
                <Meter percent={quotaPercent} isBad={quotaPercent > 80} />
                {quotaPercent.toFixed(quotaPercent < 1 ? 1 : 0)} %
              </>
            )}
          </td>
          <td class="figure">{raftLag}</td>
          <td class="figure">
            {roundTripMs === undefined ? 'slow' : `${roundTripMs.toFixed(1)} ms`}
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
      format: (rate) => `${rate.toFixed(1)}/s`,
      lines: [{ name: 'cluster', values: writes }],
    },
    {
      title: 'Round trip',
      format: (ms) => `${ms.toFixed(1)} ms`,
      lines: seriesPerMember(({ roundTripMs }) => roundTripMs),
    },
    {
      title: 'Raft lag',
      format: (count) => formatCount(count, 'entry', 'entries'),
      lines: seriesPerMember(({ raftLag }) => raftLag),
    },
    {
      title: 'DB size',
      format: humanSize,
      formatAxis: humanSize,
      lines: seriesPerMember(({ size }) => size),
    },
  ]
}

function buildActivityPlots(
  { samples }: ClusterActivity,
  names: readonly string[],
): readonly Plot[] {
  const plot = (
    title: string,
    format: Plot['format'],
    figure: Exclude<keyof ActivitySample['members'][number], 'name'>,
  ): Plot => ({
    title,
    format,
    lines: names.map((name) => ({
      name,
      values: samples.map(
        ({ members }) => members.find((it) => it.name === name)?.[figure] ?? null,
      ),
    })),
  })
  const formatMs = (ms: number): string => `${ms.toFixed(0)} ms`
  return [
    plot('Reads', (rate) => `${rate.toFixed(0)}/s`, 'readsPerSecond'),
    plot('Watchers', (count) => formatCount(count, 'watcher'), 'watchers'),
    plot('Fsync p99 (upper bound)', formatMs, 'fsyncP99Ms'),
    plot('Commit p99 (upper bound)', formatMs, 'commitP99Ms'),
  ]
}

function Findings(): JSX.Element {
  const { sessionInfo } = useApp()
  const { result: report, error, isSlow, reload } = useQuery('findings', {})
  const findings = report?.findings ?? []
  const problems = findings.filter(({ result }) => result !== 'ok')
  const passedChecks = findings.filter(({ result }) => result === 'ok')
  return (
    <section class="findings">
      <h2>
        Findings
        {report !== undefined && (
          <span class="dim">as of {formatTime(report.checkedAt, Date.now())}</span>
        )}
        <span class="grow" />
        <button type="button" class="quiet" onClick={reload}>
          Check again
        </button>
      </h2>
      {isSlow && <p class="late">Checking…</p>}
      {error !== undefined && <ErrorMessage error={error} />}
      {report !== undefined && problems.length === 0 && (
        <p>
          <Icon name="good" /> No problems.
        </p>
      )}
      {problems.map(({ step, result, seen, remedy }) => (
        <Problem key={step + seen} result={result} remedy={remedy}>
          <b>{step}</b>: {escapeInvisible(seen)}
        </Problem>
      ))}
      {passedChecks.length > 0 && (
        <details>
          <summary class="dim">{formatCount(passedChecks.length, 'check')} passed</summary>
          <dl>
            {passedChecks.map(({ step, seen }) => [
              <dt class="dim" key={`${step}${seen}`}>
                {step}
              </dt>,
              <dd key={seen}>{escapeInvisible(seen)}</dd>,
            ])}
          </dl>
        </details>
      )}
      <CopyableCommand text={`${sessionInfo.command} doctor`} />
    </section>
  )
}
