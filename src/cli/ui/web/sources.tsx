// sources.tsx: the clusters and backups that the page can go to.
import type { JSX } from 'preact'
import { useEffect, useRef } from 'preact/hooks'
import { agoText, clock, visible } from '../model/shown.js'
import { useAnswer } from './use.js'

interface SourcesParts {
  /** The name or the folder of what is looked at. */
  current: string | undefined
  onChoose(source: string): void
}

export function Sources({ current, onChoose }: SourcesParts): JSX.Element | null {
  const { answer } = useAnswer('sources', {})
  const list = useRef<HTMLDivElement>(null)
  useEffect(() => {
    // They come after the box has opened.
    if (list.current?.closest('.box')) list.current.querySelector('button')?.focus()
  }, [answer])
  if (answer === undefined) return null
  const { home, clusters, backups, problem } = answer
  const choice = (name: string, notes: readonly (string | false)[], source = name) => (
    <button
      type="button"
      class="choice"
      key={source}
      aria-current={source === current ? 'true' : undefined}
      onClick={() => onChoose(source)}
    >
      <b>{visible(name)}</b>
      {notes.filter(Boolean).map((note) => (
        <span class="dim" key={String(note)}>
          {visible(String(note))}
        </span>
      ))}
    </button>
  )
  return (
    <div ref={list}>
      {(clusters.length > 0 || home !== undefined) && <h3>Clusters and files</h3>}
      {home !== undefined && choice(home, ['what the page was started for'], '')}
      {clusters.map(({ name, endpoints, isReadOnly, protected: prefixes }) =>
        choice(name, [
          endpoints.join(', '),
          isReadOnly && 'read only',
          prefixes.length > 0 && `protects ${prefixes.join(' ')}`,
        ]),
      )}
      {backups.length > 0 && <h3>Backups</h3>}
      {backups.map(({ folder, of, span }) =>
        choice(folder, [
          span === undefined
            ? 'cannot be read'
            : `${of} since ${clock(span.from, Date.now())}, last ${agoText(span.to, Date.now())}`,
        ]),
      )}
      {problem !== undefined && <p class="bad wrap">{visible(problem)}</p>}
    </div>
  )
}
