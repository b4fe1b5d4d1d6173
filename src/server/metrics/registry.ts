// This module is a minimal Prometheus registry that renders a member's metrics in the text
// exposition format. A family is a metric name with its help text and type (see `families`). A
// sample is its value for one combination of labels.
import { families } from './families.js'

export type Labels = Readonly<Record<string, string>>
export type Sample = readonly [labels: Labels, value: number]

export type HistogramName = keyof typeof families.histogram
type MetricName = keyof typeof families.counter | keyof typeof families.gauge | HistogramName

type MetricValue = number | Histogram
type Collector = () => MetricValue | Iterable<readonly [Labels, MetricValue]>

/** Returns `count` bucket bounds that start at `first` and double each time. */
export const exponentialBuckets = (first: number, count: number): readonly number[] =>
  Array.from({ length: count }, (_, index) => first * 2 ** index)

/** The usual Prometheus buckets for call durations, in seconds. */
export const callBuckets = [0.005, 0.01, 0.025, 0.05, 0.1, 0.25, 0.5, 1, 2.5, 5, 10] as const

export class Counter {
  value = 0

  add(amount = 1): void {
    this.value += amount
  }
}

export class Histogram {
  readonly #bounds: readonly number[]
  readonly #counts: number[]
  #sum = 0
  #count = 0

  constructor(bounds: readonly number[]) {
    this.#bounds = bounds
    this.#counts = bounds.map(() => 0)
  }

  get count(): number {
    return this.#count
  }

  observe(value: number): void {
    this.#sum += value
    this.#count++
    const bounds = this.#bounds
    let index = 0
    while (index < bounds.length && value > (bounds[index] as number)) index++
    if (index < bounds.length) this.#counts[index] = (this.#counts[index] ?? 0) + 1
  }

  *samples(labels: Labels): Generator<readonly [string, Labels, number]> {
    let cumulativeCount = 0
    for (const [index, bound] of this.#bounds.entries()) {
      cumulativeCount += this.#counts[index] ?? 0
      yield ['_bucket', { ...labels, le: formatGoNumber(bound) }, cumulativeCount]
    }
    yield ['_bucket', { ...labels, le: '+Inf' }, this.#count]
    yield ['_sum', labels, this.#sum]
    yield ['_count', labels, this.#count]
  }
}

export class MetricsRegistry {
  readonly #collectors = new Map<string, Collector>()

  /**
   * Registers collectors, which are called on each scrape. A collector returns either one value or
   * one value per label set.
   */
  register(collectors: { readonly [K in MetricName]?: Collector }): void {
    for (const [name, collector] of Object.entries(collectors))
      this.#collectors.set(name, collector)
  }

  /** Renders all families, sorted by name. A family without samples is omitted. */
  renderText(): string {
    const blocks = Object.entries(families).flatMap(([type, helpTexts]) =>
      Object.entries(helpTexts).map(([name, help]) => {
        const lines: string[] = []
        for (const [suffix, labels, value] of sampleLines(this.#collectors.get(name)?.() ?? [])) {
          lines.push(`${name}${suffix}${formatLabels(labels)} ${value}\n`)
        }
        const header = `# HELP ${name} ${help}\n# TYPE ${name} ${type}\n`
        return lines.length === 0 ? '' : `${header}${lines.join('')}`
      }),
    )
    return blocks.sort().join('')
  }
}

/** Yields the name suffix, labels and value of each output line for a collector's result. */
function* sampleLines(
  collected: ReturnType<Collector>,
): Generator<readonly [string, Labels, number]> {
  const isSingleValue = typeof collected === 'number' || collected instanceof Histogram
  for (const [labels, value] of isSingleValue ? [[{}, collected] as const] : collected) {
    if (typeof value === 'number') yield ['', labels, value]
    else yield* value.samples(labels)
  }
}

/**
 * Formats a number as Go does, such as 8.388608e+06, because label values are compared as strings.
 */
function formatGoNumber(value: number): string {
  if (value < 1e6) return String(value)
  return value.toExponential().replace(/e\+(\d)$/, 'e+0$1')
}

function formatLabels(labels: Labels): string {
  const pairs = Object.entries(labels).map(
    ([name, value]) => `${name}="${escapeLabelValue(value)}"`,
  )
  return pairs.length === 0 ? '' : `{${pairs.join(',')}}`
}

const escapeLabelValue = (value: string): string =>
  value.replace(/[\\"]/g, (char) => `\\${char}`).replaceAll('\n', '\\n')
