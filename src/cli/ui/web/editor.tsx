// This module renders the web UI's value editor. It shows the stored text, and writes exactly what
// it shows. Text that the user has typed is never discarded without a question, and a concurrent
// change is shown before the user decides what to keep.
import type { JSX } from 'preact'
import { useEffect, useLayoutEffect, useMemo, useRef, useState } from 'preact/hooks'
import { indentForEditing } from '../../../data/values/json-layout.js'
import { JsonText } from '../../../data/values/json-text.js'
import { normalizeLineEndings, restoreLineEndings } from '../model/editing/line-endings.js'
import { describeWriteState } from '../model/editing/write-message.js'
import { escapeInvisible, splitKey } from '../model/format.js'
import type { ChangeIntent, ValueDetails } from '../model/protocol.js'
import { focusRows, Icon, ScrollArea } from './components.js'
import { useApp } from './hooks.js'
import { PlanActions, PlanItems, RejectionNotice } from './plan.js'
import { useQuery } from './use-query.js'

/** The delay between the last keystroke and the request for a plan. */
const planDebounceMs = 250

/** A value and its mod revision, which is 0 if the key does not exist. */
type Version = Pick<ValueDetails, 'revision' | 'stored' | 'isText'>

const missingVersion: Version = { revision: 0, stored: '', isText: false }

interface EditorProps {
  /** The latest known value, or undefined for a new key. */
  value: ValueDetails | undefined
  /** Whether another client has deleted the key since editing began. */
  isDeleted: boolean
}

/**
 * Holds the editor's state: the current text, the version that it is based on, and the plan for
 * writing it.
 */
function useDraft({ value, isDeleted }: EditorProps) {
  const { route } = useApp()
  const [initialName] = useState(value?.key ?? route.in)
  const [name, setName] = useState(initialName)
  const latest = isDeleted ? missingVersion : (value ?? missingVersion)
  /** The stored text that the user started from, which supplies the line endings. */
  const [original, setOriginal] = useState(latest.stored)
  const [text, setText] = useState(() => normalizeLineEndings(original))
  const [base, setBase] = useState(latest)
  /** The user's choice to overwrite also covers later changes, but not a deletion. */
  const [overwrites, setOverwrites] = useState(false)
  if (overwrites && latest.revision === 0) setOverwrites(false)
  const revision = overwrites ? 'any' : base.revision
  const [intent, setIntent] = useState<ChangeIntent>()
  const isNew = value === undefined
  const stored = useMemo(() => restoreLineEndings(text, original), [text, original])
  useEffect(() => {
    const hasNothingToWrite = isNew
      ? name === '' || name.endsWith('/')
      : stored === base.stored && base.revision > 0 && !overwrites
    if (hasNothingToWrite) {
      setIntent(undefined)
      return undefined
    }
    const putIntent = { what: 'put', key: name, value: stored, revision } as const
    const timer = setTimeout(() => setIntent(putIntent), planDebounceMs)
    return () => clearTimeout(timer)
  }, [name, stored, base, isNew, overwrites])
  const { result, last, error, reload } = useQuery('plan', intent)
  const isCurrent =
    intent?.what === 'put' &&
    intent.value === stored &&
    intent.key === name &&
    intent.revision === revision
  return {
    name,
    setName,
    text,
    setText,
    /** Replaces the text with the value of another client. */
    takeOver(version: Version): void {
      setOriginal(version.stored)
      setText(normalizeLineEndings(version.stored))
      setBase(version)
    },
    overwrite(version: Version): void {
      setBase(version)
      setOverwrites(version.revision > 0)
    },
    planAgain: reload,
    baseRevision: base.revision,
    isNew,
    isChanged: stored !== base.stored || (isNew && name !== initialName),
    breaksJson: JsonText.parse(base.stored) !== undefined && JsonText.parse(stored) === undefined,
    /** The current value, if another client has changed the key since editing began. */
    conflictingValue: overwrites || latest.revision === base.revision ? undefined : latest,
    displayedPlan: last?.result,
    plan: isCurrent ? result : undefined,
    refusal: error?.message,
  }
}

/**
 * Renders the editor for `value`, with the plan below it. If `value` is undefined, it creates a new
 * key.
 */
export function Editor(props: EditorProps): JSX.Element {
  const { setEditing, writeState } = useApp()
  const draft = useDraft(props)
  const { name, text, conflictingValue, isNew } = draft
  const indented = useMemo(() => indentForEditing(text)?.text ?? text, [text])
  const valueField = useRef<HTMLTextAreaElement>(null)
  const nameField = useRef<HTMLInputElement>(null)
  // Focus before the next paint, because the user may keep typing.
  useLayoutEffect(() => (isNew ? nameField : valueField).current?.focus(), [isNew])
  const [isAskingToDiscard, setAskingToDiscard] = useState(false)
  useEffect(() => {
    if (!draft.isChanged) return undefined
    // This makes the browser ask before it closes or reloads the page.
    const askBeforeUnload = (event: Event): void => event.preventDefault()
    addEventListener('beforeunload', askBeforeUnload)
    return () => removeEventListener('beforeunload', askBeforeUnload)
  }, [draft.isChanged])
  const close = (): void => {
    setEditing(undefined)
    focusRows()
  }
  // A second Esc withdraws the question, so that a repeated key press discards nothing.
  const cancel = (): void => (draft.isChanged ? setAskingToDiscard(!isAskingToDiscard) : close())
  return (
    <section class="detail editor" aria-label={isNew ? 'New key' : 'Edit'}>
      <header>
        {isNew ? (
          <input
            class="mono"
            ref={nameField}
            value={name}
            aria-label="Name of the new key"
            spellcheck={false}
            onInput={({ currentTarget }) => draft.setName(currentTarget.value)}
          />
        ) : (
          <h1>
            <span class="dim">{escapeInvisible(splitKey(name)[0])}</span>
            {escapeInvisible(splitKey(name)[1])}
          </h1>
        )}
        {indented !== text && (
          <button type="button" onClick={() => draft.setText(normalizeLineEndings(indented))}>
            Indent JSON
          </button>
        )}
      </header>
      {conflictingValue !== undefined && (
        <ConflictNotice
          theirs={conflictingValue}
          onAcceptTheirs={() => draft.takeOver(conflictingValue)}
          onOverwrite={() => draft.overwrite(conflictingValue)}
        />
      )}
      {isAskingToDiscard && (
        <p class="notice warning" role="alert">
          Discard your edit? {describeWriteState(writeState)}
          <span class="grow" />
          <button type="button" onClick={close}>
            Discard
          </button>
          <button type="button" onClick={cancel}>
            Keep editing
          </button>
        </p>
      )}
      <textarea
        ref={valueField}
        value={text}
        aria-label="Value"
        spellcheck={false}
        onInput={({ currentTarget }) => draft.setText(currentTarget.value)}
      />
      <div class="shown">
        {draft.breaksJson && (
          <p class="notice warning">
            <Icon name="warning" /> The value is no longer valid JSON.
          </p>
        )}
        {draft.refusal === undefined || conflictingValue !== undefined ? (
          <PlanItems plan={draft.displayedPlan} />
        ) : (
          <RejectionNotice reason={draft.refusal} />
        )}
      </div>
      <PlanActions
        key={draft.baseRevision}
        plan={conflictingValue === undefined ? draft.plan : undefined}
        onCancel={cancel}
        onStale={draft.planAgain}
      />
    </section>
  )
}

interface ConflictProps {
  theirs: Version
  onAcceptTheirs(): void
  onOverwrite(): void
}

function ConflictNotice({ theirs, onAcceptTheirs, onOverwrite }: ConflictProps): JSX.Element {
  const exists = theirs.revision > 0
  return (
    <>
      <p class="notice warning" role="alert" data-blocks-write="first resolve the conflict">
        Another client has {exists ? 'changed' : 'deleted'} this key since you started editing.
        <span class="grow" />
        {theirs.isText && (
          <button type="button" onClick={onAcceptTheirs}>
            Use their value
          </button>
        )}
        <button type="button" onClick={onOverwrite}>
          {exists ? 'Overwrite' : 'Recreate'}
        </button>
      </p>
      {exists && (
        <ScrollArea label="Their value" className="theirs">
          <h2>Their value, revision {theirs.revision}</h2>
          <pre>{escapeInvisible(theirs.stored)}</pre>
        </ScrollArea>
      )}
    </>
  )
}
