// This module renders the list of the clusters and backups that the web UI can switch to.
import type { JSX } from 'preact'
import { useEffect, useRef } from 'preact/hooks'
import { escapeInvisible, formatAge, formatTime } from '../model/format.js'
import { useQuery } from './use-query.js'

interface SourcePickerProps {
  /** The context name or backup directory that is currently shown. */
  current: string | undefined
  /**
   * Receives the context name or backup directory, or '' for the source that the UI was started
   * with.
   */
  onSelect(source: string): void
}

export function SourcePicker({ current, onSelect }: SourcePickerProps): JSX.Element | null {
  const { result } = useQuery('sources', {})
  const list = useRef<HTMLDivElement>(null)
  useEffect(() => {
    // If the list is inside a popover, focus its first choice once the list has loaded. The popover
    // could not do that when it opened, because there were no choices yet.
    if (list.current?.closest('.box')) list.current.querySelector('button')?.focus()
  }, [result])
  if (result === undefined) return null
  const { initialSource, clusters, backups, problem } = result
  const renderChoice = (name: string, notes: readonly (string | false)[], source = name) => (
    <button
      type="button"
      class="choice"
      key={source}
      aria-current={source === current ? 'true' : undefined}
      onClick={() => onSelect(source)}
    >
      <b>{escapeInvisible(name)}</b>
      {notes.filter(Boolean).map((note) => (
        <span class="dim" key={String(note)}>
          {escapeInvisible(String(note))}
        </span>
      ))}
    </button>
  )
  return (
    <div ref={list}>
      {(clusters.length > 0 || initialSource !== undefined) && <h3>Clusters and files</h3>}
      {initialSource !== undefined && renderChoice(initialSource, ['opened at startup'], '')}
      {clusters.map(({ name, endpoints, isReadOnly, protected: prefixes }) =>
        renderChoice(name, [
          endpoints.join(', '),
          isReadOnly && 'read only',
          prefixes.length > 0 && `protects ${prefixes.join(' ')}`,
        ]),
      )}
      {backups.length > 0 && <h3>Backups</h3>}
      {backups.map(({ folder, of: contextName, span }) =>
        renderChoice(folder, [
          span === undefined
            ? 'cannot be read'
            : `${contextName} since ${formatTime(span.from, Date.now())}, ` +
              `updated ${formatAge(span.to, Date.now())}`,
        ]),
      )}
      {problem !== undefined && <p class="bad wrap">{escapeInvisible(problem)}</p>}
    </div>
  )
}
