// This module formats the time in the name of a file. Backups and rotated snapshots have such
// names, so the format is persisted and must not change.

/** Returns the time in UTC, such as `20261225T023000Z`. It has no colon, which Windows forbids. */
export const formatTimestamp = (timeMs: number): string =>
  new Date(timeMs).toISOString().replace(/[-:]|\.\d+/g, '')
