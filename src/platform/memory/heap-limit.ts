// This module determines how much of V8's heap long-lived objects can use. V8 reports only a limit
// that includes the young generation, whose size depends on its version and on the machine.
import { getHeapStatistics } from 'node:v8'

const mebibyte = 1024 * 1024

interface HeapSettings {
  /** The limit of both generations together. */
  limitBytes: number
  v8Major: number
  /** Node's options. A later one overrides an earlier one. */
  nodeOptions: string
}

/** Returns the limit of this process's old generation. */
export function oldGenerationLimitBytes(): number {
  const limitBytes = getHeapStatistics().heap_size_limit
  // The single executable does not run on V8, and ignores Node's options.
  if (process.versions.bun !== undefined) return limitBytes
  return estimateOldGenerationBytes({
    limitBytes,
    v8Major: Number.parseInt(process.versions.v8, 10),
    nodeOptions: [process.env.NODE_OPTIONS, ...process.execArgv].join(' '),
  })
}

/** The result is exact if --max-old-space-size is set, and otherwise errs on the low side. */
export function estimateOldGenerationBytes(settings: HeapSettings): number {
  const { limitBytes, v8Major, nodeOptions } = settings
  const option = [...nodeOptions.matchAll(/--max[-_]old[-_]space[-_]size=(\d+)/g)].at(-1)
  const configuredBytes = Number(option?.[1] ?? 0) * mebibyte
  if (configuredBytes > 0 && configuredBytes < limitBytes) return configuredBytes
  // The young generation has up to 48 MiB in Node 20, 192 MiB in Node 24 and 96 MiB in Node 26. On
  // a small machine, it shrinks with the heap.
  const youngBytes = v8Major < 13 ? 48 * mebibyte : Math.min(192 * mebibyte, limitBytes / 6)
  return Math.floor(limitBytes - youngBytes)
}
