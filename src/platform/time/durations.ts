// This module defines the units of time, and formats durations in sentences. It uses no Node APIs,
// because the web UI also runs it.

import { formatCount } from '../plural.js'

export const secondMs = 1000
export const minuteMs = 60_000
export const hourMs = 3_600_000
export const dayMs = 86_400_000

const remainder = (value: number): string => String(value % 60).padStart(2, '0')

/** Formats a duration with at most two units, such as `90 s` or `2 h 05 min`. */
export function formatDuration(seconds: number): string {
  if (seconds < 120) return `${seconds} s`
  const minutes = Math.floor(seconds / 60)
  if (minutes < 120) return `${minutes} min ${remainder(seconds)} s`
  return `${Math.floor(minutes / 60)} h ${remainder(minutes)} min`
}

/** Formats whole seconds for a table, such as `45s`, `4m05s` or `23h59m`. */
export function formatShortDuration(seconds: number): string {
  if (seconds < 60) return `${seconds}s`
  const minutes = Math.floor(seconds / 60)
  if (minutes < 60) return `${minutes}m${remainder(seconds)}s`
  return `${Math.floor(minutes / 60)}h${remainder(minutes)}m`
}

/** Formats an estimate in its largest unit that gives at least 2, such as `40 minutes`. */
export function formatRoughDuration(ms: number): string {
  const units = [
    ['day', dayMs],
    ['hour', hourMs],
    ['minute', minuteMs],
  ] as const
  const [unit, unitMs] = units.find(([, size]) => ms >= 2 * size) ?? ['second', secondMs]
  return formatCount(Math.max(1, Math.round(ms / unitMs)), unit)
}
