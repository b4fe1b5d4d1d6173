// This module renders the web UI's detail pane while no key is selected. It shows how many keys the
// current directory (a key prefix) has, and which of them changed most recently.
import type { JSX } from 'preact'
import { useRef } from 'preact/hooks'
import { escapeInvisible, formatAge } from '../model/format.js'
import { revisionTime } from '../model/revision-times.js'
import { formatKeyCount, Icon } from './components.js'
import { useApp, useQuery } from './hooks.js'

export function DirectorySummary(): JSX.Element {
  const { sessionInfo, route, revision, timeline, isReady, navigate, setIntent } = useApp()
  const { in: directory, at } = route
  const keyCount = useRef(0)
  // This request scans all keys in the directory, so a directory of more than 1,000 keys is
  // refreshed only every tenth revision.
  const { result, params } = useQuery(
    'recent',
    at || !isReady ? undefined : { prefix: directory },
    Math.floor(revision / (keyCount.current > 1000 ? 10 : 1)),
  )
  keyCount.current = result?.count ?? 0
  if (result === undefined || result.count === 0) {
    return <section class="detail" aria-label="Value" />
  }
  const { prefix = directory } = params ?? {}
  const isProtected = sessionInfo.protected.some(
    (protectedPrefix) => prefix !== '' && prefix.startsWith(protectedPrefix),
  )
  const formatChangeTime = (modRevision: number): string => {
    const time = timeline && revisionTime(timeline.observations, modRevision)
    return time ? formatAge(time.to, Date.now()) : String(modRevision)
  }
  return (
    <section class="detail" aria-label="Level">
      <header>
        <h1>{escapeInvisible(prefix) || 'All keys'}</h1>
      </header>
      <p class="facts">
        <span>{formatKeyCount(result.count)}</span>
        {isProtected && (
          <span>
            <Icon name="lock" /> protected from deletion
          </span>
        )}
      </p>
      {result.rows.length > 0 && <h2 class="recents">Last changes</h2>}
      {result.rows.map(({ key, revision: modRevision, value }) => (
        <button type="button" class="recent" key={key} onClick={() => navigate({ key })}>
          <span class="dim">{formatChangeTime(modRevision)}</span>
          <span class="mono">{escapeInvisible(key.slice(prefix.length))}</span>
          <span class="mono dim">{value && escapeInvisible(value.text)}</span>
        </button>
      ))}
      {sessionInfo.canWrite && !isProtected && prefix !== '' && (
        <p class="actions">
          <button type="button" onClick={() => setIntent({ what: 'deleteLevel', prefix })}>
            Delete {formatKeyCount(result.count)}…
          </button>
        </p>
      )}
    </section>
  )
}
