// This module formats the durations in findings, which are estimates.

export const hourMs = 3_600_000

/** Formats a duration in its largest unit that gives at least 2, such as `40 minutes`. */
export function formatRoughDuration(ms: number): string {
  const units = [
    ['days', 24 * hourMs],
    ['hours', hourMs],
    ['minutes', 60_000],
  ] as const
  const [unit, unitMs] = units.find(([, size]) => ms >= 2 * size) ?? ['seconds', 1000]
  const count = Math.max(1, Math.round(ms / unitMs))
  return count === 1 ? '1 second' : `${count} ${unit}`
}
