// This module renders the web UI's detail pane. It shows the selected key's decoded and stored
// value, its history, and comparisons between two revisions. While the user makes a change, it
// shows the editor or the plan (the preview of the change) instead.

import type { JSX } from 'preact'
import { useState } from 'preact/hooks'
import { formatCount } from '../../../platform/plural.js'
import { shellQuote } from '../../command-line/arguments/shell-quote.js'
import { humanSize } from '../../output/text/numbers.js'
import { directoryOfKey, escapeInvisible, formatTime, splitKey } from '../model/format.js'
import { toDiffLines } from '../model/history/diff-lines.js'
import { formatRevisionAge } from '../model/history/revision-times.js'
import { formatMoment } from '../model/history/timeline-scale.js'
import { valueToCopy } from '../model/keys/clipboard.js'
import type { KeyChange, KeyHistory, ValueDetails } from '../model/protocol.js'
import { CopyButton, copyText, ErrorMessage, ScrollArea } from './components.js'
import { DiffView, UnifiedDiff } from './diff-view.js'
import { DirectorySummary } from './directory-summary.js'
import { Editor } from './editor.js'
import { highlightSyntax } from './highlight.js'
import { useApp } from './hooks.js'
import { PlanView } from './plan.js'
import { momentToRestore } from './route.js'
import { useQuery } from './use-query.js'

export function DetailPane(): JSX.Element {
  const { route, intent, editing } = useApp()
  // Keep showing the key that is being edited, even if the user selects another key.
  const editedValue = editing === 'new' ? undefined : editing
  const { key, at } = editedValue ? { key: editedValue.key, at: undefined } : route
  const [revealedKey, setRevealedKey] = useState<string>()
  const isRevealed = key !== undefined && revealedKey === key
  const query = useQuery('value', key === undefined ? undefined : { key, at, isRevealed })
  const { result: value, isLoaded } = query
  if (editing === 'new') return <Editor value={undefined} isDeleted={false} />
  if (editedValue) {
    // The editor keeps the latest known value during an outage.
    const known = isLoaded ? value : query.last?.params.at === undefined && query.last?.result
    return <Editor value={known || editedValue} isDeleted={isLoaded && value === undefined} />
  }
  if (intent !== undefined) return <PlanView />
  if (key === undefined) return <DirectorySummary />
  if (query.error !== undefined) return <ErrorMessage error={query.error} />
  return (
    <section class="detail" aria-label="Value" key={key}>
      <KeyHeader name={key} value={value} />
      {query.isSlow && <p class="late">Reading the value…</p>}
      {value?.isMasked ? (
        <div class="blank">
          <p>This is a secret.</p>
          <button type="button" onClick={() => setRevealedKey(key)}>
            Reveal
          </button>
        </div>
      ) : (
        <ValueContent value={value} mayExist={value !== undefined || !isLoaded} />
      )}
      <HistoryList />
    </section>
  )
}

const ttlIntervalMs = 2000

function KeyHeader({
  name,
  value,
}: {
  name: string
  value: ValueDetails | undefined
}): JSX.Element {
  const { sessionInfo, navigate, timeline, route, setIntent } = useApp()
  const at = momentToRestore(route)
  const lease = route.at === undefined ? value?.lease?.id : undefined
  // A countdown would not notice that the lease is renewed.
  const ttl = useQuery('ttl', lease ? { lease } : undefined, { pollMs: ttlIntervalMs }).result
  const [directory, baseName] = splitKey(name)
  const facts = value && [
    value.kind,
    humanSize(value.size),
    `revision ${value.revision}`,
    timeline && formatRevisionAge(timeline.observations, value.revision, Date.now()),
    value.lease && `lease ${value.lease.id}`,
    ttl?.seconds !== undefined && `TTL ${ttl.seconds}s`,
  ]
  return (
    <>
      <header>
        <h1>
          <span class="dim">{escapeInvisible(directory)}</span>
          {escapeInvisible(baseName)}
        </h1>
        <CopyButton text={name} subject="the key" />
        <CopyButton
          text={`${sessionInfo.command} ui ${shellQuote(name, sessionInfo.shell)}`}
          subject="a command that opens this key"
          icon="link"
        />
        <button
          type="button"
          class="quiet square narrow"
          aria-label="Back to the list"
          onClick={() => navigate({ key: undefined })}
        >
          ✕
        </button>
      </header>
      <p class="facts">
        {facts?.filter(Boolean).map((fact) => (
          <span key={fact}>{fact}</span>
        ))}
      </p>
      <div class="tools">
        {value !== undefined && <ValueActions value={value} />}
        {sessionInfo.canWrite && value?.kubectlHint === undefined && at !== undefined && (
          <button
            type="button"
            title="Restore the value of the selected revision (b)"
            onClick={() => setIntent({ what: 'restore', key: name, prefix: '', at })}
          >
            Restore…
          </button>
        )}
      </div>
    </>
  )
}

function MissingKey(): JSX.Element {
  const { route, timeline, deleted, history } = useApp()
  const { at, key = '' } = route
  const now = Date.now()
  const [lastChange] = history.result?.changes ?? []
  const revisionBefore =
    deleted.result?.rows.find((row) => row.key === key)?.revisionBefore ??
    (lastChange?.isDeletion ? lastChange.from : undefined)
  if (at === undefined && revisionBefore !== undefined) {
    return <DeletedValue name={key} revisionBefore={revisionBefore} />
  }
  return (
    <div class="blank">
      <h2>No such key</h2>
      <p>
        The key does not exist {at && timeline ? `at ${formatMoment(at, timeline, now)}` : 'now'}.
        Its known history is below.
      </p>
    </div>
  )
}

/** Renders the last value of a deleted key, with a button that restores it. */
function DeletedValue({
  name,
  revisionBefore,
}: {
  name: string
  revisionBefore: number
}): JSX.Element {
  const { sessionInfo, setIntent } = useApp()
  const params = { key: name, from: String(revisionBefore), to: undefined }
  const { result } = useQuery('difference', params)
  const restore = (): void =>
    setIntent({
      what: 'undelete',
      prefix: directoryOfKey(name, sessionInfo.readablePaths),
      keys: [name],
    })
  return (
    <>
      <p class="notice warning">
        This key was deleted after revision {revisionBefore}.
        <span class="grow" />
        {sessionInfo.canWrite && (
          <button type="button" data-does="undelete" onClick={restore}>
            Restore…
          </button>
        )}
      </p>
      {result !== undefined && <UnifiedDiff lines={toDiffLines(result.lines)} />}
    </>
  )
}

/**
 * Renders the action buttons for a value. A past value cannot be edited or deleted, only restored.
 */
function ValueActions({ value }: { value: ValueDetails }): JSX.Element {
  const { sessionInfo, route, navigate, showToast, setEditing, setIntent, history } = useApp()
  const { key, revision, isText, kubectlHint } = value
  const { at } = route
  const canChange = sessionInfo.canWrite && kubectlHint === undefined
  const change = history.result?.changes.find((it) => it.revision === revision)
  /** Toggles the comparison with the value before the last change. */
  const toggleComparison = (): void => {
    const from = String(change?.from ?? Math.max(1, revision - 1))
    navigate({ from: route.from === undefined ? from : undefined, to: undefined })
  }
  const text = valueToCopy(value)
  return (
    <>
      <button
        type="button"
        data-does="compare"
        aria-pressed={route.from !== undefined}
        onClick={toggleComparison}
      >
        Compare
      </button>
      {text !== undefined && (
        <button
          type="button"
          data-does="copy-value"
          onClick={() => void copyText(text).then(() => showToast('Copied the value'))}
        >
          Copy
        </button>
      )}
      {canChange && at === undefined && isText && (
        <button type="button" data-does="edit" onClick={() => setEditing(value)}>
          Edit
        </button>
      )}
      {canChange && at === undefined && (
        <button type="button" data-does="delete" onClick={() => setIntent({ what: 'delete', key })}>
          Delete…
        </button>
      )}
    </>
  )
}

/**
 * Renders the value or a diff. `mayExist` is true while the value is still loading, so that "No
 * such key" is not shown too early.
 */
function ValueContent({
  value,
  mayExist,
}: {
  value: ValueDetails | undefined
  mayExist: boolean
}): JSX.Element {
  const { route, timeline } = useApp()
  const [showsStored, setShowsStored] = useState(false)
  const { key = '', at, from, to } = route
  const [older, newer] = [from ?? at, from === undefined ? undefined : to]
  const isComparing = older !== undefined && !(showsStored && from === undefined)
  const params = isComparing ? { key, from: older, to: newer } : undefined
  const { result: difference, error } = useQuery('difference', params)
  if (error !== undefined) return <ErrorMessage error={error} />
  const hasTabs = value?.decoded !== undefined || (at !== undefined && from === undefined)
  const momentLabel = at && timeline ? formatMoment(at, timeline, Date.now()) : at
  const tabNames =
    at === undefined ? ['Decoded', 'As stored'] : ['Then and now', `At ${momentLabel}`]
  return (
    <>
      {hasTabs && from === undefined && (
        <div class="tabs" role="tablist">
          {tabNames.map((name, index) => (
            <button
              type="button"
              role="tab"
              key={name}
              aria-selected={showsStored === (index === 1)}
              onClick={() => setShowsStored(index === 1)}
            >
              {name}
            </button>
          ))}
        </div>
      )}
      <ScrollArea label="The value" className="shown">
        {isComparing ? (
          difference !== undefined && <DiffView difference={difference} />
        ) : (
          <ValueText
            value={value}
            showsStored={showsStored && at === undefined}
            mayExist={mayExist}
          />
        )}
      </ScrollArea>
    </>
  )
}

function ValueText({
  value,
  showsStored,
  mayExist,
}: {
  value: ValueDetails | undefined
  showsStored: boolean
  mayExist: boolean
}): JSX.Element | null {
  const [showsAll, setShowsAll] = useState(false)
  if (value === undefined) return mayExist ? null : <MissingKey />
  const fullText = showsStored ? value.stored : (value.decoded ?? value.stored)
  const text = showsAll ? fullText : truncateText(fullText)
  const isObject = !showsStored && value.decoded !== undefined
  return (
    <>
      {value.imageUrl !== undefined && !showsStored && (
        <img class="picture" src={value.imageUrl} alt={`The stored ${value.kind}`} />
      )}
      <div class={value.isText || isObject ? 'code' : 'code bytes'}>
        {text
          .replace(/\n$/, '')
          .split('\n')
          .map((line, index) => (
            <div key={index}>
              <i>{index + 1}</i>
              <span>
                {isObject ? highlightSyntax(escapeInvisible(line)) : escapeInvisible(line)}
              </span>
            </div>
          ))}
      </div>
      {text.length < fullText.length && (
        <p class="cut">
          The first {humanSize(text.length)} of {humanSize(fullText.length)}.{' '}
          <button type="button" onClick={() => setShowsAll(true)}>
            Show all
          </button>
        </p>
      )}
      {value.isTruncated && !isObject && (
        <p class="cut">The value is truncated. The command below prints all of it.</p>
      )}
    </>
  )
}

/**
 * The maximum number of characters and of lines that are shown until the user clicks "Show all".
 * Rendering more takes a browser seconds and is rarely needed.
 */
const [maxInitialLength, maxInitialLines] = [100_000, 2000]

function truncateText(text: string): string {
  let end = 0
  for (let line = 0; line < maxInitialLines && end >= 0 && end < maxInitialLength; line++) {
    end = text.indexOf('\n', end) + 1 || text.length
    if (end === text.length) break
  }
  return text.slice(0, Math.min(end, maxInitialLength))
}

function HistoryList(): JSX.Element | null {
  const { route, navigate, history } = useApp()
  const { result } = history
  /** The revision at which a range begins. An index would move with each new change. */
  const [anchor, setAnchor] = useState<number>()
  if (result === undefined) return null
  const { changes } = result
  /**
   * Shows the diff of one change or, with Shift, the combined diff of all changes from the
   * previously selected one to this one.
   */
  const selectChange = (index: number, extendsSelection: boolean): void => {
    const found = changes.findIndex(({ revision }) => revision === anchor)
    const anchorIndex = extendsSelection && found >= 0 ? found : index
    const [newer, older] = [
      changes[Math.min(index, anchorIndex)],
      changes[Math.max(index, anchorIndex)],
    ]
    if (newer === undefined || older === undefined) return
    setAnchor(changes[anchorIndex]?.revision)
    navigate({ from: String(older.from), to: String(newer.to) })
  }
  const isSelected = ({ revision, from, to }: KeyChange): boolean => {
    if (route.from === undefined) return false
    const [first, last] = [Number(route.from), Number(route.to ?? Number.POSITIVE_INFINITY)]
    return first === last ? from === first && to === last : revision > first && revision <= last
  }
  const onKeyDown = (event: KeyboardEvent): void => {
    const items = [...(event.currentTarget as HTMLElement).querySelectorAll<HTMLElement>('.change')]
    const index = items.indexOf(document.activeElement as HTMLElement)
    const step = { ArrowDown: 1, ArrowUp: -1, Enter: 0 }[event.key]
    if (step === undefined) return
    items[index + step]?.focus()
    selectChange(index + step, event.shiftKey)
    event.preventDefault()
    event.stopPropagation()
  }
  return (
    <section class="history" aria-label="History">
      <h2>
        History <span class="dim">{formatCount(changes.length, 'change')}</span>
        <span class="grow" />
        {route.from !== undefined && <span class="dim">Shift-click selects a range</span>}
      </h2>
      <div role="listbox" aria-label="Changes" onKeyDown={onKeyDown}>
        {changes.map((change, index) => (
          // biome-ignore lint/a11y/useKeyWithClickEvents: the list handles keyboard events.
          <div
            class={isSelected(change) ? 'change in' : 'change'}
            key={change.revision}
            role="option"
            tabIndex={index === 0 ? 0 : -1}
            aria-selected={isSelected(change)}
            onClick={(event) => selectChange(index, event.shiftKey)}
          >
            <span class="rail" />
            <span class="number">{change.revision}</span>
            <span class="dim">
              {change.isApproximate && 'by '}
              {change.time && formatTime(change.time, Date.now())}
            </span>
            <span class="words">{escapeInvisible(change.summary)}</span>
          </div>
        ))}
      </div>
      <OlderChangesNote history={result} />
    </section>
  )
}

const OlderChangesNote = ({
  history: { isTruncated, isCompacted },
}: {
  history: KeyHistory
}): JSX.Element | null =>
  isTruncated || isCompacted ? (
    <p class="older">
      {isTruncated ? 'Older changes are not shown' : 'Older changes are compacted'}
    </p>
  ) : null
