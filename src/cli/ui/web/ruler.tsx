// ruler.tsx: every moment that can be gone to, drawn: see screen/ruler.ts. It shows only what the
// page knows anyway: when the keys in the list were changed, what its own watch saw, the history of
// the chosen key, and what the backup tells.
import type { JSX } from 'preact'
import { useMemo, useRef, useState } from 'preact/hooks'
import { rowsOf } from '../model/listing.js'
import type { Timeline } from '../model/protocol.js'
import { timeOf } from '../model/readings.js'
import {
  labelsOf,
  momentText,
  nextChange,
  placeOf,
  placesOf,
  revisionAt,
  type Scale,
} from '../model/scale.js'
import { clock } from '../model/shown.js'
import { useScreen, useWidth } from './use.js'

const height = 32
/** Of the compacted part, which has no room for more. */
const goneWidth = 40
/** Of `22 Dec 14:05`, with its distance. */
const labelWidth = 78

export function Ruler(): JSX.Element {
  const { address, timeline } = useScreen()
  const kind = address.at === undefined ? 'ruler' : 'ruler past'
  return (
    <section class={kind} aria-label="Moments">
      {timeline === undefined || timeline.newest <= timeline.oldest ? (
        <span class="scale" />
      ) : (
        <Line timeline={timeline} />
      )}
      <End />
    </section>
  )
}

function Line({ timeline }: { timeline: Timeline }): JSX.Element {
  const { address, go } = useScreen()
  const box = useRef<HTMLDivElement>(null)
  const [pointed, setPointed] = useState<number>()
  const width = useWidth(box)
  const { oldest, newest } = timeline
  const scale: Scale = { oldest, newest, before: goneWidth, room: width - goneWidth - 8 }
  const changes = useChanges()
  const at = address.at === undefined ? newest : Number(address.at)
  const set = (to: number): void => {
    const next = to >= newest ? undefined : String(Math.max(oldest, to))
    if (next === address.at) return
    go({ at: next, from: undefined, to: undefined }, address.at === undefined)
  }
  const under = ({ clientX }: PointerEvent): number => {
    const left = box.current?.getBoundingClientRect().left ?? 0
    return revisionAt(scale, clientX - left, [...changes.key, ...changes.level])
  }
  const onKeyDown = (event: KeyboardEvent): void => {
    const own = changes.key.length > 0 ? changes.key : changes.level
    const step = (direction: 1 | -1): number =>
      nextChange(scale, { at, changes: own, step: direction })
    const next = {
      ...{ ArrowLeft: () => step(-1), ArrowRight: () => step(1) },
      ...{ Home: () => oldest, End: () => newest },
    }[event.key]
    if (next === undefined) return
    event.preventDefault()
    event.stopPropagation()
    set(next())
  }
  const textOf = (revision: number): string => {
    const text = momentText(String(revision), timeline, Date.now())
    return text.startsWith('revision') ? text : `${revision}  ${text}`
  }
  return (
    <div
      class="scale"
      ref={box}
      role="slider"
      tabIndex={0}
      aria-label="Moment"
      aria-valuemin={oldest}
      aria-valuemax={newest}
      aria-valuenow={at}
      aria-valuetext={address.at === undefined ? 'now' : textOf(at)}
      onKeyDown={onKeyDown}
      onPointerDown={(event) => {
        event.currentTarget.setPointerCapture(event.pointerId)
        set(under(event))
      }}
      onPointerMove={(event) => {
        setPointed(under(event))
        if (event.buttons > 0) set(under(event))
      }}
      onPointerLeave={() => setPointed(undefined)}
    >
      <Ticks timeline={timeline} scale={scale} changes={changes} at={at} />
      {pointed !== undefined && (
        <span
          class="tip"
          style={{ left: `${Math.max(0, Math.min(width - 110, placeOf(scale, pointed) - 40))}px` }}
        >
          {pointed >= newest ? 'now' : textOf(pointed)}
        </span>
      )}
    </div>
  )
}

interface TicksParts {
  timeline: Timeline
  scale: Scale
  changes: Changes
  at: number
}

function Ticks({ timeline, scale, changes, at }: TicksParts): JSX.Element {
  const { address } = useScreen()
  const { oldest, newest, gaps, snapshots, readings } = timeline
  const end = scale.before + scale.room
  const x = (revision: number): number => placeOf(scale, revision)
  const labels = labelsOf(scale, { readings, now: Date.now(), width: labelWidth })
  const [from, to] = [Number(address.from), Number(address.to ?? newest)]
  return (
    <svg width={end + 8} height={height} aria-hidden="true">
      {address.from !== undefined && (
        <rect class="span" x={x(from)} y="2" width={Math.max(1, x(to) - x(from))} height="14" />
      )}
      {oldest > 1 && <path class="gone" d={hatched(2, goneWidth - 4)} />}
      <path class="all" d={dotted(scale)} />
      {gaps.map((gap) => (
        <g key={gap.from}>
          <path class="blank" d={`M${x(gap.from)} 12H${x(gap.to)}`} />
          <path class="gone" d={hatched(x(gap.from), x(gap.to))} />
        </g>
      ))}
      <path class="level" d={ticks(placesOf(scale, changes.level), 8)} />
      <path class="key" d={ticks(placesOf(scale, changes.key), 3)} />
      {placesOf(scale, snapshots).map((place) => (
        <path key={place} class="snapshot" d={`M${place - 3.5} 1h7l-3.5 5z`} />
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

/** A tick for each revision; where they would touch, one every few pixels. */
function dotted(scale: Scale): string {
  const { oldest, newest, before, room } = scale
  const distance = Math.max(3, room / Math.max(1, newest - oldest))
  const count = Math.floor(room / distance + 0.001)
  return ticks(
    Array.from({ length: count + 1 }, (_, index) => before + index * distance),
    13,
  )
}

function hatched(from: number, to: number): string {
  let path = ''
  for (let x = from; x < to; x += 5) path += `M${x} 16l4 -8`
  return path
}

const ticks = (places: readonly number[], top: number): string =>
  places.map((place) => `M${place.toFixed(1)} ${top}V16`).join('')

function End(): JSX.Element {
  const { start, address, go, revision, timeline, cluster } = useScreen()
  if (address.at !== undefined) {
    return (
      <span class="end">
        <button type="button" onClick={() => go({ at: undefined }, true)}>
          Back to now
        </button>
      </span>
    )
  }
  if (cluster.answer?.state === 'bad') {
    const time = timeline && timeOf(timeline.readings, revision)
    return (
      <span class="end live" title={cluster.answer.verdict}>
        <i class="dot bad" /> as at {time ? clock(time.to, Date.now()) : revision}
      </span>
    )
  }
  if (start.kind === 'file') return <span class="end live">revision {revision}</span>
  return (
    <span class="end live" title="Changes by others appear by themselves">
      <i class="dot good" /> live <b>{revision}</b>
    </span>
  )
}

interface Changes {
  readonly level: readonly number[]
  readonly key: readonly number[]
}

/** Revisions at which something changed on the level, and the chosen key. */
function useChanges(): Changes {
  const { listed, history } = useScreen()
  const level = useMemo(
    () => [...new Set(rowsOf(listed.listing).map((row) => row.revision))],
    [listed.listing],
  )
  const own = history.answer?.changes.map((change) => change.revision) ?? []
  return { level, key: own }
}
