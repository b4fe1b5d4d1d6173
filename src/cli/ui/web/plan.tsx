// plan.tsx: what a change would do, and the one button that does it. Editing a value, deleting,
// putting back and undoing look the same: shown first, guarded, written, and undone the same way.
import type { JSX } from 'preact'
import { useEffect, useLayoutEffect, useRef, useState } from 'preact/hooks'
import { comparedLines } from '../model/compared-lines.js'
import { isObject, laidOut } from '../model/json-text.js'
import type { Intent, Mark, Plan, Value } from '../model/protocol.js'
import { counted, parts, visible } from '../model/shown.js'
import { ask } from './ask.js'
import { Unified } from './difference.js'
import { Icon } from './parts.js'
import { isSame, useAnswer, useScreen } from './use.js'

const signs: Readonly<Record<Mark, string>> = { added: '+', changed: '~', deleted: '−' }

/** What is asked for now, and nothing else on this side of the page. */
export function PlanView(): JSX.Element {
  const { intent, intend } = useScreen()
  const { answer, asked, error, isLate } = useAnswer('plan', intent)
  // Nobody confirms what they have asked for before.
  const plan = isSame(asked, intent) ? answer : undefined
  const box = useRef<HTMLElement>(null)
  useLayoutEffect(() => box.current?.focus(), [plan])
  return (
    <section class="detail" aria-label="Change">
      <header>
        <h1>{plan === undefined ? 'What would change' : visible(plan.title)}</h1>
      </header>
      {plan !== undefined && <p class="facts">{summary(plan)} · nothing is written yet</p>}
      {isLate && <p class="late">Looking at what is there…</p>}
      {/* biome-ignore lint/a11y/noNoninteractiveTabindex: it scrolls by keys. */}
      <section class="shown" ref={box} tabIndex={0} aria-label="Keys that would change">
        {error === undefined ? <Items plan={plan} /> : <Refused reason={error.message} />}
      </section>
      <Doing plan={error === undefined ? plan : undefined} onLeave={() => intend(undefined)} />
    </section>
  )
}

function summary({ items, written, deleted }: Plan): string {
  const added = items.filter(({ mark }) => mark === 'added').length
  const changed = written - added
  const said = [
    ...(added > 0 ? [`${added} to write again`] : []),
    ...(changed > 0 ? [`${changed} to change`] : []),
    ...(deleted > 0 ? [`${deleted} to delete`] : []),
  ]
  return said.join(', ') || 'nothing to change'
}

function Items({ plan }: { plan: Plan | undefined }): JSX.Element | null {
  if (plan === undefined) return null
  const more = plan.written + plan.deleted - plan.items.length
  return (
    <div class="items">
      {plan.items.map(({ key, mark, words }) => (
        <div class={`item ${mark}`} key={key}>
          <i>{signs[mark]}</i>
          <span class="key" title={visible(key)}>
            <span class="dim">{visible(parts(key)[0])}</span>
            {visible(parts(key)[1])}
          </span>
          <span class="words">{visible(words)}</span>
        </div>
      ))}
      {plan.items.length === 1 && <Unified lines={comparedLines(plan.lines)} />}
      {more > 0 && <p class="dim">and {counted(more, 'more key')}</p>}
      {plan.notes.map((note) => (
        <p class="dim" key={note}>
          {note}
        </p>
      ))}
    </div>
  )
}

const Refused = ({ reason }: { reason: string }): JSX.Element => (
  <p class="notice warning" role="alert">
    <Icon name="lock" /> {visible(reason)}
  </p>
)

/** The guard in words, and the button. A plan that is refused has none. */
function Doing({ plan, onLeave }: { plan: Plan | undefined; onLeave(): void }): JSX.Element {
  const { wrote, say, showCommand } = useScreen()
  const [isWriting, setWriting] = useState(false)
  useEffect(() => showCommand(plan?.command), [plan?.command, showCommand])
  const count = (plan?.written ?? 0) + (plan?.deleted ?? 0)
  const write = (): void => {
    if (plan === undefined || isWriting) return
    setWriting(true)
    ask('write', { plan: plan.id })
      .then(wrote, (error: Error) => say(error.message))
      .finally(() => setWriting(false))
  }
  const isDeleting = plan !== undefined && plan.deleted > 0
  const name = isDeleting && plan.written === 0 ? 'Delete' : 'Write'
  return (
    <div class="doing">
      {plan?.refusal !== undefined && <Refused reason={plan.refusal} />}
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
            {name} {counted(count, 'key')} <kbd>Ctrl Enter</kbd>
          </button>
        )}
        <button type="button" onClick={onLeave}>
          Leave
        </button>
      </p>
    </div>
  )
}

/** Between the last letter and the look at what it would do. */
const pauseMs = 250

/** The text as it stands, what it was made of, and what writing it would do. */
function useDraft(value: Value | undefined) {
  const { address, news } = useScreen()
  const [name, setName] = useState(value?.key ?? address.in)
  // Its layout is for whoever edits it; what is written is laid out as it was.
  const [layout] = useState(() => laidOut(value?.stored ?? ''))
  const [text, setText] = useState(layout?.text ?? value?.stored ?? '')
  const [base, setBase] = useState({ revision: value?.revision ?? 0, stored: value?.stored ?? '' })
  const [intent, setIntent] = useState<Intent>()
  const isNew = value === undefined
  const stored = layout?.stored(text) ?? text
  useEffect(() => {
    const isNothing = isNew ? name === '' || name.endsWith('/') : stored === base.stored
    if (isNothing) {
      setIntent(undefined)
      return undefined
    }
    const { revision } = base
    const put = { what: 'put', key: name, value: stored, revision } as const
    const timer = setTimeout(() => setIntent(put), pauseMs)
    return () => clearTimeout(timer)
  }, [name, stored, base, isNew])
  const { answer, asked, error } = useAnswer('plan', intent, news?.revision)
  const isCurrent = asked?.what === 'put' && asked.value === stored && asked.key === name
  return {
    ...{ name, setName, text, setText, setBase, isNew },
    isChanged: stored !== base.stored,
    isBroken: isObject(base.stored) && !isObject(stored),
    /** What somebody else has written meanwhile. */
    theirs: value !== undefined && value.revision !== base.revision ? value : undefined,
    shown: intent === undefined ? undefined : answer,
    plan: isCurrent && error === undefined ? answer : undefined,
    refusal: intent === undefined ? undefined : error?.message,
  }
}

/** A value in a field, with its plan below. Undefined: a new key. */
export function Editor({ value }: { value: Value | undefined }): JSX.Element {
  const { edit, say } = useScreen()
  const draft = useDraft(value)
  const { name, text, theirs, isNew } = draft
  const field = useRef<HTMLTextAreaElement>(null)
  const first = useRef<HTMLInputElement>(null)
  // At once: somebody may go on typing.
  useLayoutEffect(() => (isNew ? first : field).current?.focus(), [isNew])
  const leave = (): void => {
    edit(undefined)
    if (draft.isChanged) say('Your text was not written')
  }
  return (
    <section class="detail editor" aria-label={isNew ? 'New key' : 'Edit'}>
      <header>
        {isNew ? (
          <input
            class="mono"
            ref={first}
            value={name}
            aria-label="Name of the new key"
            spellcheck={false}
            onInput={({ currentTarget }) => draft.setName(currentTarget.value)}
          />
        ) : (
          <h1>
            <span class="dim">{visible(parts(name)[0])}</span>
            {visible(parts(name)[1])}
          </h1>
        )}
      </header>
      {theirs !== undefined && (
        <Conflict
          onTake={() => {
            draft.setText(laidOut(theirs.stored)?.text ?? theirs.stored)
            draft.setBase(theirs)
          }}
          onWriteOver={() => draft.setBase(theirs)}
        />
      )}
      <textarea
        ref={field}
        value={text}
        aria-label="Value"
        spellcheck={false}
        onInput={({ currentTarget }) => draft.setText(currentTarget.value)}
      />
      <div class="shown">
        {draft.isBroken && (
          <p class="notice warning">
            <Icon name="warning" /> This was JSON, and is not any more.
          </p>
        )}
        {draft.refusal === undefined || theirs !== undefined ? (
          <Items plan={draft.shown} />
        ) : (
          <Refused reason={draft.refusal} />
        )}
      </div>
      <Doing plan={theirs === undefined ? draft.plan : undefined} onLeave={leave} />
    </section>
  )
}

const Conflict = (answers: { onTake(): void; onWriteOver(): void }): JSX.Element => (
  <p class="notice warning" role="alert">
    Somebody else has changed this key meanwhile.
    <span class="grow" />
    <button type="button" onClick={answers.onTake}>
      Take theirs
    </button>
    <button type="button" onClick={answers.onWriteOver}>
      Write over it
    </button>
  </p>
)
