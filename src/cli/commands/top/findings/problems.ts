// This module declares the values of the field `problem` that `top` has in addition to those of the
// diagnosis table. Scripts test these names, so they never change. The manual's tables are
// checked against these lists by test/docs/problem-tables.test.ts.

/** The problems of findings whose kind is `warning`. */
export const topWarnings = [
  'largeValues',
  'hotObject',
  'massDeletion',
  'unchangedWrites',
  'quotaForecast',
  'leaderChanged',
  'unavailable',
] as const

export type TopWarning = (typeof topWarnings)[number]

/** The problems of findings whose kind is `missing`. */
export const missingMeasurements = [
  'noMetrics',
  'restarted',
  'metricsInterrupted',
  'partlyReadable',
  'noWatch',
  'growthNotWatched',
  'watchInterrupted',
  'behind',
  'backupIncomplete',
  'manyPrefixes',
] as const

export type MissingMeasurement = (typeof missingMeasurements)[number]
