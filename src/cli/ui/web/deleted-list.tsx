// This module renders the web UI's list of the deleted keys below a directory, from which the user
// selects keys and restores them.

import type { JSX } from 'preact'
import { useLayoutEffect, useState } from 'preact/hooks'
import { formatNumber } from '../../../platform/plural.js'
import { describeReadOnlyRestore } from '../model/editing/read-only.js'
import { escapeInvisible } from '../model/format.js'
import {
  type DeletedChoice,
  describeDeletedList,
  formatDeletionMoment,
  hasDeletedKeys,
  keepChoice,
  restoreSelected,
  restoreSince,
  selectedRows,
  toggleKey,
} from '../model/history/deleted-view.js'
import type { DeletedList } from '../model/protocol.js'
import { ErrorMessage } from './components.js'
import { useApp } from './hooks.js'
import { useShortKeys } from './use-short-keys.js'

export function DeletedKeyList(): JSX.Element {
  const { route, navigate, deleted } = useApp()
  const shorten = useShortKeys('.deleted-keys .name')
  const { result: list, error } = deleted
  const [storedChoice, setChoice] = useState<DeletedChoice>()
  const choice = keepChoice(storedChoice, list?.rows ?? [])
  useLayoutEffect(() => setChoice(choice), [choice])
  if (error !== undefined) return <ErrorMessage error={error} />
  if (list === undefined) return <p class="blank dim">Searching the history…</p>
  const selected = selectedRows(list.rows, choice).map(({ key }) => key)
  const selectedSet = new Set(selected)
  const [summary, ...warnings] = describeDeletedList(list)
  const now = Date.now()
  const labels = shorten(list.rows.map(({ key }) => key.slice(route.in.length)))
  return (
    <>
      <RestoreBar list={list} choice={choice} />
      {warnings.map((warning) => (
        <p class="notice warning" key={warning}>
          {escapeInvisible(warning)}
        </p>
      ))}
      {list.count === 0 ? (
        <div class="blank">
          <h2>{hasDeletedKeys(list) ? 'All deleted keys had a lease' : 'No deleted keys'}</h2>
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
                onClick={() => navigate({ key: row.key })}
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

interface RestoreBarProps {
  list: DeletedList
  choice: DeletedChoice
}

function RestoreBar({ list, choice }: RestoreBarProps): JSX.Element | null {
  const { route, sessionInfo, setIntent } = useApp()
  const { in: prefix } = route
  const { rows, count } = list
  const [defaultRow = rows[0]] = selectedRows(rows, choice)
  const chosenRow = rows.find(({ key }) => key === route.key) ?? defaultRow
  if (!hasDeletedKeys(list)) return null
  if (!sessionInfo.canWrite)
    return <p class="notice">{escapeInvisible(describeReadOnlyRestore(sessionInfo, prefix))}</p>
  const selected = restoreSelected(prefix, rows, choice)
  const since = chosenRow && restoreSince(prefix, chosenRow)
  return (
    <div class="bar past restores">
      <button
        type="button"
        data-does="undelete"
        title="Restore the selected keys (b)"
        disabled={selected.count === 0}
        onClick={() => setIntent(selected.intent)}
      >
        Restore {formatNumber(selected.count)} selected…
      </button>
      {since && (
        <button
          type="button"
          title="Restore everything deleted since the row that you click"
          onClick={() => setIntent(since.intent)}
        >
          Restore {formatNumber(since.count)} since revision {chosenRow.revisionBefore + 1}…
        </button>
      )}
      <button
        type="button"
        data-does="undelete-all"
        title="Restore all deleted keys (B)"
        onClick={() => setIntent({ what: 'undelete', prefix, keys: undefined })}
      >
        Restore all{count > 0 && ` ${formatNumber(count)}`}…
      </button>
    </div>
  )
}
