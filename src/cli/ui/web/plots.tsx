// This module renders a group of line charts that share a time axis and a pointer.

import type { JSX } from 'preact'
import { useState } from 'preact/hooks'
import { formatNumber } from '../../../platform/plural.js'
import { escapeInvisible, formatTime } from '../model/format.js'

export interface Plot {
  readonly title: string
  /** The series, one for each line. A value is null where there was no response. */
  readonly lines: readonly { name: string; values: readonly (number | null)[] }[]
  /** Formats a value for the legend, with its unit. */
  readonly format: (value: number) => string
  /** Formats a value of the axis. By default, it is a plain number. */
  readonly formatAxis?: (value: number) => string
}

interface PlotsProps {
  title: string
  plots: readonly Plot[]
  /** One sample for each value of a line. */
  samples: readonly { time: number }[]
  /** The names of the members, in the order of the lines. */
  names: readonly string[]
}

export function Plots({ title, plots, samples, names }: PlotsProps): JSX.Element {
  /** The index of the sample under the pointer, which is marked in all charts. */
  const [hoveredIndex, setHoveredIndex] = useState<number>()
  const firstTime = samples[0]?.time
  return (
    <section class="plots">
      <h2>
        {title} since {firstTime === undefined ? 'now' : formatTime(firstTime, Date.now())}
        <span class="grow" />
        {names.map((name, index) => (
          <span key={name} class={`line${index % 3}`}>
            {escapeInvisible(name)}
          </span>
        ))}
      </h2>
      <div class="grid">
        {plots.map((plot) => (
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

const [plotWidth, plotHeight, plotLeft] = [400, 120, 42]

interface PlotProps {
  plot: Plot
  samples: PlotsProps['samples']
  hoveredIndex: number | undefined
  onHover(index: number | undefined): void
}

function PlotView({ plot, samples, hoveredIndex, onHover }: PlotProps): JSX.Element {
  const { lines, format, formatAxis = formatNumber } = plot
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
          {lines.map(({ name, values: series }, index) => {
            const value = series[displayedIndex] ?? null
            return (
              <b key={name} class={`line${index % 3}`} title={escapeInvisible(name)}>
                {value === null ? '–' : format(value)}
              </b>
            )
          })}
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
              {formatAxis(value)}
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
      // `h0` gives a value between two gaps a length, so that it is drawn as a dot.
      const step =
        value === null
          ? ''
          : `${isDrawing ? 'L' : 'M'}${x(index).toFixed(1)} ${y(value).toFixed(1)}h0`
      isDrawing = value !== null
      return step
    })
    .join('')
}

function roundAxisMax(value: number): number {
  const unit = 10 ** Math.floor(Math.log10(Math.max(value, 1)))
  return ([1, 2, 5, 10].find((factor) => factor * unit >= value) ?? 10) * unit
}
