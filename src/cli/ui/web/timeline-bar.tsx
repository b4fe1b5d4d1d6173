// This module renders the web UI's timeline, a slider over all revisions that can be viewed. The
// slider's marks and labels need no extra requests, because they come from data that the UI has
// already loaded: the last changes and deletions of the directory, the history of the selected
// key, the backup's snapshots and losses, and the known times of revisions.

import type { JSX } from 'preact'
import { useMemo, useRef, useState } from 'preact/hooks'
import {
  chooseTimelineLabels,
  distinctPositions,
  findNextChange,
  formatMoment,
  positionOfRevision,
  revisionAt,
  type TimelineScale,
} from '../model/history/timeline-scale.js'
import { loadedRows } from '../model/keys/listing.js'
import type { Timeline } from '../model/protocol.js'
import { runKeyAction } from './components.js'
import { useApp, useSize } from './hooks.js'
import { useChangeSteps } from './use-change-steps.js'

const height = 32
/** The fixed width in pixels of the hatched area that stands for compacted revisions. */
const compactedWidth = 40
/** The width in pixels of the label `22 Dec 14:05`, including its spacing. */
const labelWidth = 78

export function TimelineBar(): JSX.Element {
  const { route, timeline } = useApp()
  const className = route.at === undefined ? 'ruler' : 'ruler past'
  return (
    <section class={className} aria-label="Timeline">
      {timeline === undefined || timeline.newest <= timeline.oldest ? (
        <span class="scale" />
      ) : (
        <TimelineSlider timeline={timeline} />
      )}
      <TimelineStatus />
    </section>
  )
}

function TimelineSlider({ timeline }: { timeline: Timeline }): JSX.Element {
  const { route, navigate } = useApp()
  const container = useRef<HTMLDivElement>(null)
  const [hoveredRevision, setHoveredRevision] = useState<number>()
  const { width } = useSize(container)
  const { oldest, newest } = timeline
  const scale: TimelineScale = {
    oldest,
    newest,
    offset: compactedWidth,
    length: width - compactedWidth - 8,
  }
  const changes = useChangeRevisions()
  const at = route.at === undefined ? newest : Number(route.at)
  const selectRevision = (to: number): string | undefined => {
    const next = to >= newest ? undefined : String(Math.max(oldest, to))
    if (next !== route.at) navigate({ at: next }, route.at === undefined)
    return next
  }
  const stepBelowPrefix = useChangeSteps(selectRevision)
  const revisionUnderPointer = ({ clientX }: PointerEvent): number => {
    const left = container.current?.getBoundingClientRect().left ?? 0
    return revisionAt(scale, clientX - left, [...changes.key, ...changes.stops])
  }
  const onKeyDown = (event: KeyboardEvent): void => {
    const step = (direction: 1 | -1) => (): void => {
      if (changes.key.length === 0) stepBelowPrefix(direction)
      else selectRevision(findNextChange(scale, { at, changes: changes.key, step: direction }))
    }
    runKeyAction(event, {
      ArrowLeft: step(-1),
      ArrowRight: step(1),
      Home: () => selectRevision(oldest),
      End: () => selectRevision(newest),
    })
  }
  const revisionLabel = (revision: number): string => {
    const text = formatMoment(String(revision), timeline, Date.now())
    return text.startsWith('revision') ? text : `${revision}  ${text}`
  }
  const lossAt = (revision: number) =>
    timeline.backupLosses.find(({ from, to }) => from <= revision && revision <= to)
  const tooltipLeft = (revision: number): number =>
    Math.max(0, Math.min(width - 110, positionOfRevision(scale, revision) - 40))
  return (
    <div
      class="scale"
      ref={container}
      role="slider"
      tabIndex={0}
      aria-label="Revision"
      title={lossAt(hoveredRevision ?? 0)?.description}
      aria-valuemin={oldest}
      aria-valuemax={newest}
      aria-valuenow={at}
      aria-valuetext={route.at === undefined ? 'now' : revisionLabel(at)}
      onKeyDown={onKeyDown}
      onPointerDown={(event) => {
        event.currentTarget.setPointerCapture(event.pointerId)
        selectRevision(revisionUnderPointer(event))
      }}
      onPointerMove={(event) => {
        setHoveredRevision(revisionUnderPointer(event))
        if (event.buttons > 0) selectRevision(revisionUnderPointer(event))
      }}
      onPointerLeave={() => setHoveredRevision(undefined)}
    >
      <Ticks timeline={timeline} scale={scale} changes={changes} at={at} />
      {hoveredRevision !== undefined && (
        <span class="tip" style={{ left: `${tooltipLeft(hoveredRevision)}px` }}>
          {hoveredRevision >= newest ? 'now' : revisionLabel(hoveredRevision)}
        </span>
      )}
    </div>
  )
}

interface TicksProps {
  timeline: Timeline
  scale: TimelineScale
  changes: ChangeRevisions
  at: number
}

function Ticks({ timeline, scale, changes, at }: TicksProps): JSX.Element {
  const { route } = useApp()
  const { oldest, newest, gaps, backupLosses, snapshots, observations } = timeline
  const end = scale.offset + scale.length
  const x = (revision: number): number => positionOfRevision(scale, revision)
  const labels = chooseTimelineLabels(scale, { observations, now: Date.now(), width: labelWidth })
  const [from, to] = [Number(route.from), Number(route.to ?? newest)]
  return (
    <svg width={end + 8} height={height} aria-hidden="true">
      {route.from !== undefined && (
        <rect class="span" x={x(from)} y="2" width={Math.max(1, x(to) - x(from))} height="14" />
      )}
      {oldest > 1 && <path class="gone" d={hatchPath(2, compactedWidth - 4)} />}
      <path class="all" d={revisionTicksPath(scale)} />
      {gaps.map((gap) => (
        <g key={gap.from}>
          <path class="blank" d={`M${x(gap.from)} 12H${x(gap.to)}`} />
          <path class="gone" d={hatchPath(x(gap.from), x(gap.to))} />
        </g>
      ))}
      <path class="level" d={ticksPath(distinctPositions(scale, changes.directory), 8)} />
      <path class="deletion" d={ticksPath(distinctPositions(scale, changes.deletions), 5)} />
      {backupLosses.map((loss) => (
        <path
          key={loss.from}
          class="loss"
          d={`M${x(Math.max(oldest, loss.from - 0.5))} 18H${x(Math.min(newest, loss.to + 0.5))}`}
        />
      ))}
      <path class="key" d={ticksPath(distinctPositions(scale, changes.key), 3)} />
      {distinctPositions(scale, snapshots).map((position) => (
        <path key={position} class="snapshot" d={`M${position - 3.5} 1h7l-3.5 5z`} />
      ))}
      {labels.map(({ revision, text }) => (
        <text key={revision} x={x(revision)} y="28">
          {text}
        </text>
      ))}
      <path class="hand" d={`M${x(at)} 0V17`} />
      <circle class="hand" cx={x(at)} cy="17" r="3.5" />
    </svg>
  )
}

/**
 * Returns an SVG path with a tick for each revision, or with one every few pixels if the ticks
 * would touch.
 */
function revisionTicksPath(scale: TimelineScale): string {
  const { oldest, newest, offset, length } = scale
  const spacing = Math.max(3, length / Math.max(1, newest - oldest))
  const count = Math.floor(length / spacing + 0.001)
  return ticksPath(
    Array.from({ length: count + 1 }, (_, index) => offset + index * spacing),
    13,
  )
}

function hatchPath(from: number, to: number): string {
  let path = ''
  for (let x = from; x < to; x += 5) path += `M${x} 16l4 -8`
  return path
}

const ticksPath = (positions: readonly number[], top: number): string =>
  positions.map((position) => `M${position.toFixed(1)} ${top}V16`).join('')

function TimelineStatus(): JSX.Element {
  const { route, navigate, revision } = useApp()
  if (route.at !== undefined) {
    return (
      <span class="end">
        <button type="button" onClick={() => navigate({ at: undefined }, true)}>
          Back to now
        </button>
      </span>
    )
  }
  return <span class="end newest">revision {revision}</span>
}

interface ChangeRevisions {
  /** The revisions at which the listed keys last changed. */
  readonly directory: readonly number[]
  /** The revisions at which keys of the directory were deleted. */
  readonly deletions: readonly number[]
  /** The revisions to which the pointer snaps: the changes, and the state before each deletion. */
  readonly stops: readonly number[]
  /** The revisions at which the selected key changed. */
  readonly key: readonly number[]
}

/**
 * Returns the revisions at which the listed keys last changed, and those at which the selected key
 * changed.
 */
function useChangeRevisions(): ChangeRevisions {
  const { rowList, history, deleted } = useApp()
  const directory = useMemo(
    () => [...new Set(loadedRows(rowList.listing).map((row) => row.revision))],
    [rowList.listing],
  )
  const keyRevisions = history.result?.changes.map((change) => change.revision) ?? []
  const deletedRows = deleted.result?.rows ?? []
  const deletions = [...new Set(deletedRows.flatMap(({ revision }) => revision ?? []))]
  const stops = [...new Set([...directory, ...deletedRows.map((row) => row.revisionBefore)])]
  return { directory, deletions, stops, key: keyRevisions }
}
