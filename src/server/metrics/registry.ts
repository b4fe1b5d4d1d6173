// registry.ts: figures about a member for Prometheus, in its text format. A family is one name with
// its help and type (families.ts); a sample is one combination of label values.
import { families } from './families.js'

export type Labels = Readonly<Record<string, string>>
export type Sample = readonly [labels: Labels, value: number]

export type HistogramName = keyof typeof families.histogram
type MetricName = keyof typeof families.counter | keyof typeof families.gauge | HistogramName

type MetricValue = number | Histogram
type Collector = () => MetricValue | Iterable<readonly [Labels, MetricValue]>

/** Steps of which each is twice the one before. */
export const exponentialBuckets = (first: number, count: number): readonly number[] =>
  Array.from({ length: count }, (_, index) => first * 2 ** index)

/** Seconds; the usual ones for calls. */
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
  count = 0

  constructor(bounds: readonly number[]) {
    this.#bounds = bounds
    this.#counts = bounds.map(() => 0)
  }

  observe(value: number): void {
    this.#sum += value
    this.count++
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
    yield ['_bucket', { ...labels, le: '+Inf' }, this.count]
    yield ['_sum', labels, this.#sum]
    yield ['_count', labels, this.count]
  }
}

export class MetricsRegistry {
  readonly #collectors = new Map<string, Collector>()

  /** Figures that are looked up when they are asked for: one value, or one for each labels. */
  register(collectors: { readonly [K in MetricName]?: Collector }): void {
    for (const [name, collector] of Object.entries(collectors))
      this.#collectors.set(name, collector)
  }

  /** By name; a family without samples is left out. */
  text(): string {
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

/** Suffix of the name, labels, value. */
function* sampleLines(
  collected: ReturnType<Collector>,
): Generator<readonly [string, Labels, number]> {
  const isSingleValue = typeof collected === 'number' || collected instanceof Histogram
  for (const [labels, value] of isSingleValue ? [[{}, collected] as const] : collected) {
    if (typeof value === 'number') yield ['', labels, value]
    else yield* value.samples(labels)
  }
}

/** As Go writes a number, since a label is compared letter by letter: 8.388608e+06. */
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
