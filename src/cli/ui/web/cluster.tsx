// cluster.tsx: how the members are, how they were since the page was started, and what doctor
// finds.
import type { JSX } from 'preact'
import { useState } from 'preact/hooks'
import type { Cluster as Answer, Finding, Member, Sample } from '../model/protocol.js'
import { clock, counted, number, size, visible } from '../model/shown.js'
import { CommandLine, Icon, Problem, Scroll } from './parts.js'
import { useAnswer, useScreen } from './use.js'

export function Cluster(): JSX.Element {
  const { answer, error } = useScreen().cluster
  if (answer === undefined) {
    return <main class="cluster">{error !== undefined && <Problem error={error} />}</main>
  }
  return (
    <main class="cluster">
      <section class="whole">
        <h1>
          <i class={`dot ${answer.state}`} /> {answer.verdict}
        </h1>
        <Members members={answer.members} />
      </section>
      <Plots answer={answer} />
      <Findings key={troubled(answer)} />
    </main>
  )
}

/** What was found before somebody went, or came back, is no longer so. */
const troubled = ({ state, members }: Answer): string =>
  JSON.stringify([state === 'bad', members.map(({ problem, troubles }) => [!problem, troubles])])

const heads = ['Member', 'Address', 'Role', 'Version', 'Size', 'In use', 'Of quota', 'To apply']

const Members = ({ members }: { members: readonly Member[] }): JSX.Element => (
  <Scroll label="Members">
    <table>
      <thead>
        <tr>
          {[...heads, 'Answers in'].map((head, at) => (
            <th key={head} class={at > 3 ? 'figure' : ''}>
              {head}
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
  </Scroll>
)

function MemberRow({ member }: { member: Member }): JSX.Element {
  const { size: bytes, inUse, quota, raftLag, roundTripMs, troubles, problem } = member
  const isThere = bytes !== undefined && inUse !== undefined
  const isWell = troubles.length === 0 && roundTripMs !== undefined
  const share = isThere && quota !== undefined ? (100 * bytes) / quota : undefined
  return (
    <tr>
      <td>
        <i class={`dot ${isThere ? (isWell ? 'good' : 'worse') : 'bad'}`} />{' '}
        <b>{visible(member.name)}</b>
      </td>
      <td class="mono">{visible(member.address)}</td>
      {isThere ? (
        <>
          <td>
            {member.role}
            {troubles.length > 0 && <b class="bad"> {troubles.join(', ')}</b>}
          </td>
          <td>{member.version}</td>
          <td class="figure">{size(bytes)}</td>
          <td class="figure">{size(inUse)}</td>
          <td class="figure">
            {share !== undefined && (
              <>
                <span class="meter">
                  <i
                    class={share > 80 ? 'bad' : ''}
                    style={{ width: `${Math.min(100, share)}%` }}
                  />
                </span>
                {share.toFixed(share < 1 ? 1 : 0)} %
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
          {visible(problem ?? 'no answer')}
        </td>
      )}
    </tr>
  )
}

interface Plot {
  readonly title: string
  readonly unit: string
  /** A line each; null where nobody answered. */
  readonly lines: readonly { name: string; values: readonly (number | null)[] }[]
  readonly digits: number
}

function plotsOf({ samples, members }: Answer): readonly Plot[] {
  const names = members.map(({ name }) => name)
  const each = (read: (one: { roundTripMs: number; raftLag: number; size: number }) => number) =>
    names.map((name) => ({
      name,
      values: samples.map((sample) => {
        const member = sample.members[name]
        return member ? read(member) : null
      }),
    }))
  const writes = samples.map((sample, at) => writesSince(samples[at - 1], sample))
  return [
    { title: 'Writes', unit: '/s', digits: 1, lines: [{ name: 'cluster', values: writes }] },
    { title: 'Answer time', unit: ' ms', digits: 1, lines: each(({ roundTripMs }) => roundTripMs) },
    { title: 'Entries to apply', unit: '', digits: 0, lines: each(({ raftLag }) => raftLag) },
    { title: 'Database size', unit: ' MB', digits: 1, lines: each((one) => one.size / 1e6) },
  ]
}

function writesSince(before: Sample | undefined, { time, revision }: Sample): number | null {
  if (before === undefined || before.revision === null || revision === null) return null
  return Math.max(0, ((revision - before.revision) * 1000) / Math.max(1, time - before.time))
}

function Plots({ answer }: { answer: Answer }): JSX.Element {
  /** The sample that the pointer is at: one line through all plots. */
  const [at, setAt] = useState<number>()
  const { samples, members } = answer
  const first = samples[0]?.time
  return (
    <section class="plots">
      <h2>
        Since {first === undefined ? 'now' : clock(first, Date.now())}
        <span class="grow" />
        {members.map(({ name }, index) => (
          <span key={name} class={`line${index % 3}`}>
            {visible(name)}
          </span>
        ))}
      </h2>
      <div class="grid">
        {plotsOf(answer).map((plot) => (
          <PlotView key={plot.title} plot={plot} samples={samples} at={at} onPoint={setAt} />
        ))}
      </div>
    </section>
  )
}

const [plotWidth, plotHeight, plotLeft] = [400, 120, 34]

interface PlotParts {
  plot: Plot
  samples: readonly Sample[]
  at: number | undefined
  onPoint(at: number | undefined): void
}

function PlotView({ plot, samples, at, onPoint }: PlotParts): JSX.Element {
  const { lines, digits, unit } = plot
  const values = lines.flatMap((line) => line.values.filter((value) => value !== null))
  const top = niceTop(Math.max(0, ...values))
  const last = Math.max(1, samples.length - 1)
  const x = (index: number): number => plotLeft + (index / last) * (plotWidth - plotLeft - 4)
  const y = (value: number): number => plotHeight - 18 - (value / top) * (plotHeight - 26)
  const shown = at ?? samples.length - 1
  const point = (event: PointerEvent): void => {
    const box = (event.currentTarget as Element).getBoundingClientRect()
    const place = ((event.clientX - box.left) / box.width) * plotWidth
    const index = Math.round(((place - plotLeft) / (plotWidth - plotLeft - 4)) * last)
    onPoint(Math.max(0, Math.min(samples.length - 1, index)))
  }
  const time = samples[shown]?.time
  return (
    <figure>
      <figcaption>
        {plot.title}
        <span>
          {at !== undefined && time !== undefined && (
            <span class="dim">{clock(time, Date.now())} </span>
          )}
          {lines.map(({ name, values: own }, index) => (
            <b key={name} class={`line${index % 3}`}>
              {own[shown]?.toFixed(digits) ?? '–'}{' '}
            </b>
          ))}
          {unit}
        </span>
      </figcaption>
      <svg
        viewBox={`0 0 ${plotWidth} ${plotHeight}`}
        aria-hidden="true"
        onPointerMove={point}
        onPointerLeave={() => onPoint(undefined)}
      >
        {[0, top / 2, top].map((value) => (
          <g key={value}>
            <path class="rule" d={`M${plotLeft} ${y(value)}H${plotWidth - 4}`} />
            <text x={plotLeft - 5} y={y(value) + 3} text-anchor="end">
              {number(value)}
            </text>
          </g>
        ))}
        {lines.map(({ name, values: own }, index) => (
          <path key={name} class={`plotted line${index % 3}`} d={pathOf(own, x, y)} />
        ))}
        {at !== undefined && <path class="pointed" d={`M${x(at)} 4V${plotHeight - 18}`} />}
        {samples.length > 1 && (
          <>
            <text x={plotLeft} y={plotHeight - 4}>
              {clock(samples[0]?.time ?? 0, Date.now())}
            </text>
            <text x={plotWidth - 4} y={plotHeight - 4} text-anchor="end">
              {clock(samples.at(-1)?.time ?? 0, Date.now())}
            </text>
          </>
        )}
      </svg>
    </figure>
  )
}

/** Where nobody answered there is a gap, not a zero. */
function pathOf(
  values: readonly (number | null)[],
  x: (index: number) => number,
  y: (value: number) => number,
): string {
  let isDrawing = false
  return values
    .map((value, at) => {
      const step =
        value === null ? '' : `${isDrawing ? 'L' : 'M'}${x(at).toFixed(1)} ${y(value).toFixed(1)}`
      isDrawing = value !== null
      return step
    })
    .join('')
}

function niceTop(value: number): number {
  const unit = 10 ** Math.floor(Math.log10(Math.max(value, 1)))
  return ([1, 2, 5, 10].find((one) => one * unit >= value) ?? 10) * unit
}

function Findings(): JSX.Element {
  const [check, setCheck] = useState(0)
  const { start } = useScreen()
  const { answer, error, isLate } = useAnswer('findings', {}, check)
  const findings = answer?.findings ?? []
  const wrong = findings.filter(({ result }) => result !== 'ok')
  const fine = findings.filter(({ result }) => result === 'ok')
  return (
    <section class="findings">
      <h2>
        Findings
        {answer !== undefined && (
          <span class="dim">{counted(fine.length, 'check is', 'checks are')} fine</span>
        )}
        <span class="grow" />
        <button type="button" class="quiet" onClick={() => setCheck(check + 1)}>
          Check again
        </button>
      </h2>
      {isLate && <p class="late">Checking…</p>}
      {error !== undefined && <Problem error={error} />}
      {answer !== undefined && wrong.length === 0 && (
        <p>
          <Icon name="good" /> Nothing to do.
        </p>
      )}
      {wrong.map((finding) => (
        <Wrong key={finding.step + finding.seen} finding={finding} />
      ))}
      {fine.length > 0 && (
        <details>
          <summary>All checks</summary>
          <dl>
            {fine.map(({ step, seen }) => [
              <dt key={`${step}${seen}`}>{step}</dt>,
              <dd key={seen}>{visible(seen)}</dd>,
            ])}
          </dl>
        </details>
      )}
      <CommandLine text={`${start.command} doctor`} />
    </section>
  )
}

const Wrong = ({ finding: { step, result, seen, remedy } }: { finding: Finding }): JSX.Element => (
  <div class={`finding ${result}`}>
    <p>
      <Icon name="warning" /> <b>{step}</b> {visible(seen)}
    </p>
    {remedy !== undefined && <p class="dim wrap">{visible(remedy)}</p>}
  </div>
)
