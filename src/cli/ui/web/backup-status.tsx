// This module renders the health of the cluster's backup in the web UI: a warning in the header,
// and the details in the cluster view.
import type { JSX } from 'preact'
import { escapeInvisible } from '../model/format.js'
import { Icon } from './components.js'
import { useApp } from './hooks.js'

export function BackupWarning(): JSX.Element | null {
  const { backup, navigate } = useApp()
  if (backup.result?.warning === undefined) return null
  return (
    <button
      type="button"
      class="quiet"
      title={escapeInvisible(backup.result.summary)}
      onClick={() => navigate({ view: 'cluster' }, true)}
    >
      <span class="bad">
        <Icon name="warning" /> {backup.result.warning}
      </span>
    </button>
  )
}

export function BackupSummary(): JSX.Element | null {
  const { result, error } = useApp().backup
  if (error !== undefined)
    return (
      <p class="backup bad wrap">
        The state of the backup is unknown: {escapeInvisible(error.message)}
      </p>
    )
  if (result === undefined) return null
  return (
    <section class="backup" aria-label="Backup">
      <p class="wrap">
        <i class={result.warning === undefined ? 'dot good' : 'dot bad'} />{' '}
        {escapeInvisible(result.summary)}
      </p>
      <BackupLosses />
    </section>
  )
}

/** Lists the ranges of revisions that the backup cannot restore. */
export const BackupLosses = (): JSX.Element => (
  <>
    {useApp().timeline?.backupLosses.map(({ from, description }) => (
      <p class="bad wrap" key={from}>
        {escapeInvisible(description)}
      </p>
    ))}
  </>
)
