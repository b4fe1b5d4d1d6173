// This module renders the web UI's value editor and the previews of changes. Such a preview is
// called a plan, and is shown with a button that executes it. Edits, deletions, restores and undos
// all work the same way: they are checked against the context's write restrictions, previewed and
// then written, and they can be undone.
import type { JSX } from 'preact'
import { useEffect, useLayoutEffect, useRef, useState } from 'preact/hooks'
import { toDiffLines } from '../model/diff-lines.js'
import { escapeInvisible, formatCount, splitKey } from '../model/format.js'
import { indentForEditing, isJsonContainer } from '../model/json-layout.js'
import type { ChangeIntent, ChangeKind, Plan, ValueDetails } from '../model/protocol.js'
import { callMethod } from './api-client.js'
import { Icon } from './components.js'
import { UnifiedDiff } from './diff-view.js'
import { isJsonEqual, useApp, useQuery } from './hooks.js'

const changeSymbols: Readonly<Record<ChangeKind, string>> = {
  added: '+',
  changed: '~',
  deleted: '−',
}

/**
 * Renders the plan for `intent`, the change that the user has requested, in place of the detail
 * pane.
 */
export function PlanView(): JSX.Element {
  const { intent, setIntent } = useApp()
  const { result, params, error, isSlow } = useQuery('plan', intent)
  // Ignore the plan of an earlier intent, so that the user cannot confirm it by mistake.
  const plan = isJsonEqual(params, intent) ? result : undefined
  const container = useRef<HTMLElement>(null)
  useLayoutEffect(() => container.current?.focus(), [plan])
  return (
    <section class="detail" aria-label="Change">
      <header>
        <h1>{plan === undefined ? 'What would change' : escapeInvisible(plan.title)}</h1>
      </header>
      {plan !== undefined && <p class="facts">{summarizePlan(plan)} · nothing is written yet</p>}
      {isSlow && <p class="late">Looking at what is there…</p>}
      {/* biome-ignore lint/a11y/noNoninteractiveTabindex: keyboard scrolling needs focus. */}
      <section class="shown" ref={container} tabIndex={0} aria-label="Keys that would change">
        {error === undefined ? (
          <PlanItems plan={plan} />
        ) : (
          <RejectionNotice reason={error.message} />
        )}
      </section>
      <PlanActions
        plan={error === undefined ? plan : undefined}
        onCancel={() => setIntent(undefined)}
      />
    </section>
  )
}

function summarizePlan({ items, writtenCount, deletedCount }: Plan): string {
  const added = items.filter(({ mark }) => mark === 'added').length
  const changed = writtenCount - added
  const phrases = [
    ...(added > 0 ? [`${added} to write again`] : []),
    ...(changed > 0 ? [`${changed} to change`] : []),
    ...(deletedCount > 0 ? [`${deletedCount} to delete`] : []),
  ]
  return phrases.join(', ') || 'nothing to change'
}

function PlanItems({ plan }: { plan: Plan | undefined }): JSX.Element | null {
  if (plan === undefined) return null
  const omittedCount = plan.writtenCount + plan.deletedCount - plan.items.length
  return (
    <div class="items">
      {plan.items.map(({ key, mark, summary }) => (
        <div class={`item ${mark}`} key={key}>
          <i>{changeSymbols[mark]}</i>
          <span class="key" title={escapeInvisible(key)}>
            <span class="dim">{escapeInvisible(splitKey(key)[0])}</span>
            {escapeInvisible(splitKey(key)[1])}
          </span>
          <span class="words">{escapeInvisible(summary)}</span>
        </div>
      ))}
      {plan.items.length === 1 && <UnifiedDiff lines={toDiffLines(plan.lines)} />}
      {omittedCount > 0 && <p class="dim">and {formatCount(omittedCount, 'more key')}</p>}
      {plan.notes.map((note) => (
        <p class="dim" key={note}>
          {note}
        </p>
      ))}
    </div>
  )
}

const RejectionNotice = ({ reason }: { reason: string }): JSX.Element => (
  <p class="notice warning" role="alert">
    <Icon name="lock" /> {escapeInvisible(reason)}
  </p>
)

/**
 * Renders the confirm and cancel buttons. A rejected plan shows the reason instead of a confirm
 * button.
 */
function PlanActions({
  plan,
  onCancel,
}: {
  plan: Plan | undefined
  onCancel(): void
}): JSX.Element {
  const { onWritten, showToast, setCommand } = useApp()
  const [isWriting, setWriting] = useState(false)
  useEffect(() => setCommand(plan?.command), [plan?.command, setCommand])
  const count = (plan?.writtenCount ?? 0) + (plan?.deletedCount ?? 0)
  const write = (): void => {
    if (plan === undefined || isWriting) return
    setWriting(true)
    callMethod('write', { plan: plan.id })
      .then(onWritten, (error: Error) => showToast(error.message))
      .finally(() => setWriting(false))
  }
  const isDeleting = plan !== undefined && plan.deletedCount > 0
  const verb = isDeleting && plan.writtenCount === 0 ? 'Delete' : 'Write'
  return (
    <div class="doing">
      {plan?.refusal !== undefined && <RejectionNotice reason={plan.refusal} />}
      {plan !== undefined && plan.refusal === undefined && count > 0 && (
        <p class="dim">A key is written only if it is still as shown here. It can be undone.</p>
      )}
      <p class="actions">
        {plan !== undefined && plan.refusal === undefined && count > 0 && (
          <button
            type="button"
            class={isDeleting ? 'main danger' : 'main'}
            data-does="write"
            disabled={isWriting}
            onClick={write}
          >
            {verb} {formatCount(count, 'key')} <kbd>Ctrl Enter</kbd>
          </button>
        )}
        <button type="button" onClick={onCancel}>
          Leave
        </button>
      </p>
    </div>
  )
}

/** The delay between the last keystroke and the request for a plan. */
const planDebounceMs = 250

/**
 * Holds the editor's state: the current text, the version that it is based on, and the plan for
 * writing it.
 */
function useDraft(value: ValueDetails | undefined) {
  const { route, liveUpdate } = useApp()
  const [name, setName] = useState(value?.key ?? route.in)
  // Single-line JSON is indented only for editing. It is written back in its original format.
  const [layout] = useState(() => indentForEditing(value?.stored ?? ''))
  const [text, setText] = useState(layout?.text ?? value?.stored ?? '')
  const [base, setBase] = useState({ revision: value?.revision ?? 0, stored: value?.stored ?? '' })
  const [intent, setIntent] = useState<ChangeIntent>()
  const isNew = value === undefined
  const stored = layout?.toStored(text) ?? text
  useEffect(() => {
    const hasNothingToWrite = isNew ? name === '' || name.endsWith('/') : stored === base.stored
    if (hasNothingToWrite) {
      setIntent(undefined)
      return undefined
    }
    const { revision } = base
    const putIntent = { what: 'put', key: name, value: stored, revision } as const
    const timer = setTimeout(() => setIntent(putIntent), planDebounceMs)
    return () => clearTimeout(timer)
  }, [name, stored, base, isNew])
  const { result, params, error } = useQuery('plan', intent, liveUpdate?.revision)
  const isCurrent = params?.what === 'put' && params.value === stored && params.key === name
  return {
    name,
    setName,
    text,
    setText,
    setBase,
    isNew,
    isChanged: stored !== base.stored,
    breaksJson: isJsonContainer(base.stored) && !isJsonContainer(stored),
    /** The current value, if another client has changed the key since editing began. */
    conflictingValue: value !== undefined && value.revision !== base.revision ? value : undefined,
    displayedPlan: intent === undefined ? undefined : result,
    plan: isCurrent && error === undefined ? result : undefined,
    refusal: intent === undefined ? undefined : error?.message,
  }
}

/**
 * Renders the editor for `value`, with the plan below it. If `value` is undefined, it creates a new
 * key.
 */
export function Editor({ value }: { value: ValueDetails | undefined }): JSX.Element {
  const { setEditing, showToast } = useApp()
  const draft = useDraft(value)
  const { name, text, conflictingValue, isNew } = draft
  const valueField = useRef<HTMLTextAreaElement>(null)
  const nameField = useRef<HTMLInputElement>(null)
  // Focus before the next paint, because the user may keep typing.
  useLayoutEffect(() => (isNew ? nameField : valueField).current?.focus(), [isNew])
  const cancel = (): void => {
    setEditing(undefined)
    if (draft.isChanged) showToast('Your text was not written')
  }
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
      </header>
      {conflictingValue !== undefined && (
        <ConflictNotice
          onAcceptTheirs={() => {
            draft.setText(
              indentForEditing(conflictingValue.stored)?.text ?? conflictingValue.stored,
            )
            draft.setBase(conflictingValue)
          }}
          onOverwrite={() => draft.setBase(conflictingValue)}
        />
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
        plan={conflictingValue === undefined ? draft.plan : undefined}
        onCancel={cancel}
      />
    </section>
  )
}

const ConflictNotice = (props: { onAcceptTheirs(): void; onOverwrite(): void }): JSX.Element => (
  <p class="notice warning" role="alert">
    Another client has changed this key since you started editing.
    <span class="grow" />
    <button type="button" onClick={props.onAcceptTheirs}>
      Take theirs
    </button>
    <button type="button" onClick={props.onOverwrite}>
      Write over it
    </button>
  </p>
)
