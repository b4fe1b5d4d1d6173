// difference.tsx: two versions of a value, line by line; side by side where there is room.
import type { JSX } from 'preact'
import { useRef } from 'preact/hooks'
import { comparedLines, sidesOf } from '../model/compared-lines.js'
import type { Difference } from '../model/protocol.js'
import { timeOf } from '../model/readings.js'
import { spanText } from '../model/scale.js'
import { visible } from '../model/shown.js'
import { comparedLine } from './code.js'
import { useScreen, useWidth } from './use.js'

/** A browser takes seconds for more. `tsctl diff` has all. */
const linesMax = 2000

/** So wide that both sides are read beside each other. */
const sidesMin = 760

export function Changed({
  difference: { lines, from, to },
}: {
  difference: Difference
}): JSX.Element {
  const { timeline } = useScreen()
  const box = useRef<HTMLDivElement>(null)
  const isWide = useWidth(box) >= sidesMin
  const compared = comparedLines(lines).slice(0, linesMax)
  const end = (revision: number): string => {
    const time = timeline && timeOf(timeline.readings, revision)
    return `${revision}${time ? ` ${spanText(time, Date.now())}` : ''}`
  }
  const isSame = lines.every(({ mark }) => mark === ' ')
  return (
    <div ref={box}>
      <p class="ends">
        {from === 0 ? 'not there' : end(from)} <span class="dim">→</span>{' '}
        {to === 0 ? 'not there' : end(to)}
        {isSame && from > 0 && to > 0 && ': the same value'}
      </p>
      {isWide && !isSame ? <Sides lines={compared} /> : <Unified lines={compared} />}
    </div>
  )
}

type Lines = ReturnType<typeof comparedLines>

export const Unified = ({ lines }: { lines: Lines }): JSX.Element => (
  <div class="code">
    {lines.map((line, at) => (
      <div key={at} class={line && kinds[line.mark]}>
        <i>{line?.mark === '-' ? '−' : line?.mark}</i>
        <span>{line === undefined ? '⋯' : comparedLine(line, visible)}</span>
      </div>
    ))}
  </div>
)

const kinds = { '+': 'added', '-': 'deleted', ' ': '' } as const

const Sides = ({ lines }: { lines: Lines }): JSX.Element => (
  <div class="code sides">
    {sidesOf(lines).map((sides, at) => (
      <div key={at}>
        {(sides ?? ['⋯', '⋯']).map((side, index) => {
          if (side === undefined) return <span class="none" key={index} />
          if (typeof side === 'string') return <span key={index}>{side}</span>
          return (
            <span key={index} class={kinds[side.mark]}>
              <i>{index === 0 ? side.before : side.after}</i>
              <span>{comparedLine(side, visible)}</span>
            </span>
          )
        })}
      </div>
    ))}
  </div>
)
