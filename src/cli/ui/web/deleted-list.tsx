// This module renders the web UI's list of the deleted keys below a directory, from which the user
// selects keys and restores them.

import type { JSX } from 'preact'
import { useState } from 'preact/hooks'
import { formatNumber } from '../../../platform/plural.js'
import { escapeInvisible } from '../model/format.js'
import {
  describeDeletedList,
  formatDeletionMoment,
  selectedDeletedKeys,
  toggleKey,
} from '../model/history/deleted-view.js'
import { ErrorMessage } from './components.js'
import { useApp } from './hooks.js'
import { useShortKeys } from './use-short-keys.js'

export function DeletedKeyList(): JSX.Element {
  const { route, navigate, deleted } = useApp()
  const shorten = useShortKeys('.deleted-keys .name')
  const [choice, setChoice] = useState<ReadonlySet<string>>()
  const { result: list, error } = deleted
  if (error !== undefined) return <ErrorMessage error={error} />
  if (list === undefined) return <p class="blank dim">Searching the history…</p>
  const selected = selectedDeletedKeys(list.rows, choice)
  const selectedSet = new Set(selected)
  const [summary, ...warnings] = describeDeletedList(list)
  const now = Date.now()
  const labels = shorten(list.rows.map(({ key }) => key.slice(route.in.length)))
  return (
    <>
      {list.count > 0 && <RestoreBar selected={selected} count={list.count} />}
      {warnings.map((warning) => (
        <p class="notice warning" key={warning}>
          {escapeInvisible(warning)}
        </p>
      ))}
      {list.count === 0 ? (
        <div class="blank">
          <h2>No deleted keys</h2>
          <p>
            Keys deleted before the last compaction are listed only if the context has a backup.
          </p>
        </div>
      ) : (
        <ul class="deleted-keys" aria-label="Deleted keys">
          {list.rows.map((row, index) => (
            <li key={row.key} aria-current={row.key === route.key}>
              <input
                type="checkbox"
                aria-label={`Select ${escapeInvisible(row.key)}`}
                checked={selectedSet.has(row.key)}
                onChange={() => setChoice(toggleKey(selected, row.key))}
              />
              <button
                type="button"
                class="recent"
                title={escapeInvisible(row.key)}
                onClick={() => navigate({ key: row.key, from: undefined, to: undefined })}
              >
                <span class="mono name">{labels[index]}</span>
                <span class="mono dim">{escapeInvisible(row.value.text)}</span>
                <span class="dim figure">{formatDeletionMoment(row, now)}</span>
              </button>
            </li>
          ))}
        </ul>
      )}
      <div class="tail">{summary}</div>
    </>
  )
}

function RestoreBar({ selected, count }: { selected: string[]; count: number }): JSX.Element {
  const { route, sessionInfo, setIntent } = useApp()
  const restore = (keys: string[] | undefined) => (): void =>
    setIntent({ what: 'undelete', prefix: route.in, keys })
  if (!sessionInfo.canWrite) {
    const reason = sessionInfo.refusal ?? 'To restore keys, start tsctl ui with --write'
    return (
      <div class="bar past">
        <span>{escapeInvisible(reason)}</span>
      </div>
    )
  }
  return (
    <div class="bar past">
      <span>Newest first</span>
      <button
        type="button"
        data-does="undelete"
        title="Restore the selected keys (b)"
        disabled={selected.length === 0}
        onClick={restore(selected)}
      >
        Restore {formatNumber(selected.length)} selected…
      </button>
      <button
        type="button"
        data-does="undelete-all"
        title="Restore all deleted keys (B)"
        onClick={restore(undefined)}
      >
        Restore all {formatNumber(count)}…
      </button>
    </div>
  )
}
