// This module renders the web UI's detail pane while no key is selected. It shows how many keys the
// current directory (a key prefix) has, and which were changed or deleted most recently.

import type { JSX } from 'preact'
import { formatCount } from '../../../platform/plural.js'
import { escapeInvisible } from '../model/format.js'
import { describeLeasedKeys } from '../model/history/deleted-view.js'
import { formatRevisionAge } from '../model/history/revision-times.js'
import type { DeletedRow, Row } from '../model/protocol.js'
import { Icon } from './components.js'
import { useApp } from './hooks.js'
import { useQuery } from './use-query.js'
import { useShortKeys } from './use-short-keys.js'

const maxLastChanges = 12

type LastChange = Pick<Row, 'key' | 'revision' | 'value'> & {
  /** Whether the key disappeared in a gap, at an unknown revision after `revision`. */
  readonly isInGap?: boolean
}

/** Merges the changed and the deleted keys, newest first. A deleted key has no value. */
function mergeLastChanges(changed: readonly Row[], deleted: readonly DeletedRow[]): LastChange[] {
  const changedKeys = new Set(changed.map(({ key }) => key))
  const deletions = deleted
    .filter(({ key }) => !changedKeys.has(key))
    .map(({ key, revisionBefore, revision }) => ({
      key,
      revision: revision ?? revisionBefore,
      isInGap: revision === undefined,
      value: undefined,
    }))
  return [...changed, ...deletions].sort((a, b) => b.revision - a.revision).slice(0, maxLastChanges)
}

export function DirectorySummary(): JSX.Element {
  const { sessionInfo, route, timeline, isReady, navigate, setIntent, deleted } = useApp()
  const { in: prefix, at } = route
  const shorten = useShortKeys('.detail .recent .name')
  const { result, error } = useQuery('recent', at || !isReady ? undefined : { prefix })
  const { rows: deletedRows = [], leasedCount = 0 } = deleted.result ?? {}
  if (result === undefined || result.count + deletedRows.length + leasedCount === 0) {
    return (
      <section class="detail" aria-label="Value">
        {error && <p class="blank dim">The last changes are unknown.</p>}
      </section>
    )
  }
  const isProtected = sessionInfo.protected.some(
    (protectedPrefix) => prefix !== '' && prefix.startsWith(protectedPrefix),
  )
  const lastChanges = mergeLastChanges(result.rows, deletedRows)
  const labels = shorten(lastChanges.map(({ key }) => key.slice(prefix.length)))
  const formatChangeTime = ({
    revision: changed,
    isInGap,
  }: Pick<LastChange, 'revision' | 'isInGap'>): string => {
    if (isInGap) return `after rev ${changed}`
    return formatRevisionAge(timeline?.observations ?? [], changed, Date.now()) ?? `rev ${changed}`
  }
  return (
    <section class="detail" aria-label="Prefix">
      <header>
        <h1>{escapeInvisible(prefix) || 'All keys'}</h1>
      </header>
      <p class="facts">
        <span>{formatCount(result.count, 'key')}</span>
        {isProtected && (
          <span>
            <Icon name="lock" /> protected from deletion
          </span>
        )}
      </p>
      {lastChanges.length > 0 && <h2 class="recents">Last changes</h2>}
      {lastChanges.map(({ key, value, ...change }, index) => (
        <button type="button" class="recent" key={key} onClick={() => navigate({ key })}>
          <span class="dim">{formatChangeTime(change)}</span>
          <span class="mono name" title={escapeInvisible(key)}>
            {labels[index]}
          </span>
          {value === undefined ? (
            <span class="bad">deleted</span>
          ) : (
            <span class="mono dim">{escapeInvisible(value.text)}</span>
          )}
        </button>
      ))}
      {leasedCount > 0 && <p class="cut">{describeLeasedKeys(leasedCount)}</p>}
      {sessionInfo.canWrite && !isProtected && prefix.endsWith('/') && result.count > 0 && (
        <p class="actions">
          <button type="button" onClick={() => setIntent({ what: 'deleteLevel', prefix })}>
            Delete {formatCount(result.count, 'key')}…
          </button>
        </p>
      )}
    </section>
  )
}
