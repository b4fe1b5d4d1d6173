// This module formats counts in sentences. It uses no Node APIs, because the web UI also runs it.

/**
 * Formats an integer as `1,234,567`. It avoids `toLocaleString()`, whose first call takes 60 ms in
 * Node.
 */
export const formatNumber = (value: number): string =>
  String(value).replace(/\B(?=(\d{3})+$)/g, ',')

/** Formats a count with the words that agree with it, as in `1 key is` or `1,200 keys are`. */
export const formatCount = (count: number, singular: string, plural = `${singular}s`): string =>
  `${formatNumber(count)} ${count === 1 ? singular : plural}`
