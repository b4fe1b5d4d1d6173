// This module renders the line diff of two versions of a value in the web UI: side by side if the
// pane is wide enough, and unified otherwise.
import type { JSX } from 'preact'
import { useRef } from 'preact/hooks'
import { formatNumber } from '../../../platform/plural.js'
import { escapeInvisible } from '../model/format.js'
import { describeHiddenChange, toDiffLines, toSideBySide } from '../model/history/diff-lines.js'
import { revisionTime } from '../model/history/revision-times.js'
import { formatRevisionTime } from '../model/history/timeline-scale.js'
import type { ValueComparison } from '../model/protocol.js'
import { highlightChange } from './highlight.js'
import { useApp, useSize } from './hooks.js'

/** The maximum number of lines to render, because rendering more takes several seconds. */
const maxLines = 2000

/** The minimum width in pixels for the side-by-side layout. */
const minSideBySideWidth = 760

export function DiffView({ difference }: { difference: ValueComparison }): JSX.Element {
  const { lines, from, to, isChanged } = difference
  const { timeline } = useApp()
  const container = useRef<HTMLDivElement>(null)
  const isWide = useSize(container).width >= minSideBySideWidth
  const diffLines = toDiffLines(lines)
  const revisionLabel = (revision: number): string => {
    const time = timeline && revisionTime(timeline.observations, revision)
    return `revision ${revision}${time ? ` (${formatRevisionTime(time, Date.now())})` : ''}`
  }
  const note = isChanged ? describeHiddenChange(difference) : 'unchanged'
  return (
    <div ref={container}>
      <p class="ends">
        {from === 0 ? 'did not exist' : revisionLabel(from)} <span class="dim">→</span>{' '}
        {to === 0 ? 'did not exist' : revisionLabel(to)}
        {note !== undefined && from > 0 && to > 0 && `: ${note}`}
      </p>
      {isWide && note === undefined ? (
        <SideBySideDiff lines={diffLines.slice(0, maxLines)} />
      ) : (
        <UnifiedDiff lines={diffLines.slice(0, maxLines)} />
      )}
      {diffLines.length > maxLines && (
        <p class="cut">
          The first {formatNumber(maxLines)} of {formatNumber(diffLines.length)} lines. The command
          below prints all of them.
        </p>
      )}
    </div>
  )
}

type Lines = ReturnType<typeof toDiffLines>

export const UnifiedDiff = ({ lines }: { lines: Lines }): JSX.Element => (
  <div class="code">
    {lines.map((line, rowIndex) => (
      <div key={rowIndex} class={line && classByMark[line.mark]}>
        <i>{line?.mark === '-' ? '−' : line?.mark}</i>
        <span>{line === undefined ? '⋯' : highlightChange(line, escapeInvisible)}</span>
      </div>
    ))}
  </div>
)

const classByMark = { '+': 'added', '-': 'deleted', ' ': '' } as const

const SideBySideDiff = ({ lines }: { lines: Lines }): JSX.Element => (
  <div class="code sides">
    {toSideBySide(lines).map((sides, rowIndex) => (
      <div key={rowIndex}>
        {(sides ?? ['⋯', '⋯']).map((side, index) => {
          if (side === undefined) return <span class="none" key={index} />
          if (typeof side === 'string') return <span key={index}>{side}</span>
          return (
            <span key={index} class={classByMark[side.mark]}>
              <i>{index === 0 ? side.before : side.after}</i>
              <span>{highlightChange(side, escapeInvisible)}</span>
            </span>
          )
        })}
      </div>
    ))}
  </div>
)
