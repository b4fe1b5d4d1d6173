// detail.tsx: the chosen key: its value as it reads best and as it is stored, its history, two
// moments side by side; and when something is changed, the editor and the plan.
import type { JSX } from 'preact'
import { useEffect, useState } from 'preact/hooks'
import { shellQuoted } from '../../framework/shell-quote.js'
import type { Change, History, Value } from '../model/protocol.js'
import { timeOf } from '../model/readings.js'
import { momentText } from '../model/scale.js'
import { agoText, clock, counted, parts, size, visible } from '../model/shown.js'
import { momentToPutBack } from './address.js'
import { codeLine } from './code.js'
import { Changed } from './difference.js'
import { Level } from './level.js'
import { CopyButton, copyText, Problem } from './parts.js'
import { Editor, PlanView } from './plan.js'
import { isSame, useAnswer, useScreen } from './use.js'

export function Detail(): JSX.Element {
  const { address, intent, editing, revision, news } = useScreen()
  // The editor stays, wherever somebody looks meanwhile.
  const edited = editing === 'new' ? undefined : editing
  const { key, at } = edited ? { key: edited.key, at: undefined } : address
  const [uncovered, setUncovered] = useState<string>()
  const isUncovered = key !== undefined && uncovered === key
  const isNews = news?.rows === undefined || news.rows.some((row) => row.key === key)
  const asked = key === undefined ? undefined : { key, at, isUncovered }
  const found = useAnswer('value', asked, isNews && revision)
  const value = found.answer
  if (editing === 'new') return <Editor value={undefined} />
  if (edited) return <Editor value={(isSame(found.asked, asked) && value) || edited} />
  if (intent !== undefined) return <PlanView />
  if (key === undefined) return <Level />
  if (found.error !== undefined) return <Problem error={found.error} />
  return (
    <section class="detail" aria-label="Value">
      <Head name={key} value={isSame(found.asked, asked) ? value : undefined} />
      {found.isLate && <p class="late">Reading the value…</p>}
      {value?.isCovered ? (
        <div class="blank">
          <p>This is a secret.</p>
          <button type="button" onClick={() => setUncovered(key)}>
            Show it
          </button>
        </div>
      ) : (
        <Content value={value} isThere={value !== undefined || found.asked === undefined} />
      )}
      <Past name={key} />
    </section>
  )
}

function Head({ name, value }: { name: string; value: Value | undefined }): JSX.Element {
  const { start, go, timeline } = useScreen()
  const [level, last] = parts(name)
  const time = value && timeline && timeOf(timeline.readings, value.revision)
  const facts = value && [
    value.kind,
    size(value.size),
    `revision ${value.revision}`,
    time && agoText(time.to, Date.now()),
    value.lease && `lease ${value.lease.id}`,
  ]
  return (
    <>
      <header>
        <h1>
          <span class="dim">{visible(level)}</span>
          {visible(last)}
        </h1>
        <CopyButton text={name} what="the key" />
        <CopyButton
          text={`${start.command} ui ${shellQuoted(name)}`}
          what="a command that shows this to others"
          icon="link"
        />
        <button
          type="button"
          class="quiet square narrow"
          aria-label="Back to the list"
          onClick={() => go({ key: undefined })}
        >
          ✕
        </button>
      </header>
      <p class="facts">
        {facts?.filter(Boolean).map((fact) => (
          <span key={fact}>{fact}</span>
        ))}
      </p>
      {value !== undefined && <Tools value={value} />}
    </>
  )
}

function NoKey(): JSX.Element {
  const { address, timeline } = useScreen()
  const { at } = address
  const now = Date.now()
  return (
    <div class="blank">
      <h2>No such key</h2>
      <p>
        It does not exist {at && timeline ? `at ${momentText(at, timeline, now)}` : 'now'}. What is
        known of its past is below.
      </p>
    </div>
  )
}

/** What can be done with the value. In the past it can only be put back. */
function Tools({ value }: { value: Value }): JSX.Element {
  const { start, address, go, say, edit, intend, history } = useScreen()
  const { key, revision, stored, isText, managedBy } = value
  const { at } = address
  const then = momentToPutBack(address)
  const canChange = start.canWrite && managedBy === undefined
  const change = history.answer?.changes.find((one) => one.revision === revision)
  /** With what was there before the last change; a second time ends it. */
  const compare = (): void => {
    const from = String(change?.from ?? Math.max(1, revision - 1))
    go({ from: address.from === undefined ? from : undefined, to: undefined })
  }
  const copy = (): void => void copyText(stored).then(() => say('Copied the value'))
  return (
    <div class="tools">
      <button
        type="button"
        data-does="compare"
        aria-pressed={address.from !== undefined}
        onClick={compare}
      >
        Compare
      </button>
      <button type="button" data-does="copy-value" onClick={copy}>
        Copy
      </button>
      {canChange && at === undefined && isText && (
        <button type="button" data-does="edit" onClick={() => edit(value)}>
          Edit
        </button>
      )}
      {canChange && at === undefined && (
        <button type="button" data-does="delete" onClick={() => intend({ what: 'delete', key })}>
          Delete…
        </button>
      )}
      {canChange && then !== undefined && (
        <button
          type="button"
          title="Put back the value of that change or moment (b)"
          onClick={() => intend({ what: 'putBack', key, prefix: '', at: then })}
        >
          Put back…
        </button>
      )}
    </div>
  )
}

function Content({ value, isThere }: { value: Value | undefined; isThere: boolean }): JSX.Element {
  const { address, timeline } = useScreen()
  const [isStored, setStored] = useState(false)
  const { key = '', at, from, to } = address
  const [older, newer] = [from ?? at, from === undefined ? undefined : to]
  const isComparing = older !== undefined && !(isStored && from === undefined)
  const asked = isComparing ? { key, from: older, to: newer } : undefined
  const { answer: difference, error } = useAnswer('difference', asked)
  if (error !== undefined) return <Problem error={error} />
  const hasTabs = value?.decoded !== undefined || (at !== undefined && from === undefined)
  const then = at && timeline ? momentText(at, timeline, Date.now()) : at
  const names = at === undefined ? ['Decoded', 'As stored'] : ['Then and now', `At ${then}`]
  return (
    <>
      {hasTabs && from === undefined && (
        <div class="tabs" role="tablist">
          {names.map((name, index) => (
            <button
              type="button"
              role="tab"
              key={name}
              aria-selected={isStored === (index === 1)}
              onClick={() => setStored(index === 1)}
            >
              {name}
            </button>
          ))}
        </div>
      )}
      {/* biome-ignore lint/a11y/noNoninteractiveTabindex: it scrolls by keys. */}
      <section class="shown" tabIndex={0} aria-label="The value">
        {isComparing ? (
          difference !== undefined && <Changed difference={difference} />
        ) : (
          <Stored value={value} isStored={isStored && at === undefined} isThere={isThere} />
        )}
      </section>
    </>
  )
}

function Stored({
  value,
  isStored,
  isThere,
}: {
  value: Value | undefined
  isStored: boolean
  isThere: boolean
}): JSX.Element | null {
  /** Of which value somebody has asked for the end, too. */
  const [whole, setWhole] = useState<Value>()
  if (value === undefined) return isThere ? null : <NoKey />
  const all = isStored ? value.stored : (value.decoded ?? value.stored)
  const text = whole === value ? all : beginningOf(all)
  const isObject = !isStored && value.decoded !== undefined
  return (
    <>
      {value.picture !== undefined && !isStored && (
        <img class="picture" src={value.picture} alt={`${value.kind} that is stored here`} />
      )}
      <div class={value.isText || isObject ? 'code' : 'code bytes'}>
        {text
          .replace(/\n$/, '')
          .split('\n')
          .map((line, at) => (
            <div key={at}>
              <i>{at + 1}</i>
              <span>{isObject ? codeLine(visible(line)) : visible(line)}</span>
            </div>
          ))}
      </div>
      {text.length < all.length && (
        <p class="cut">
          The first {size(text.length)} of {size(all.length)}.{' '}
          <button type="button" onClick={() => setWhole(value)}>
            Show all
          </button>
        </p>
      )}
      {value.isCut && <p class="cut">The rest is not shown: get the key with the command below.</p>}
    </>
  )
}

/** A browser takes seconds for more, and nobody reads it. */
const [partLength, partLines] = [100_000, 2000]

function beginningOf(text: string): string {
  let end = 0
  for (let line = 0; line < partLines && end >= 0 && end < partLength; line++) {
    end = text.indexOf('\n', end) + 1 || text.length
    if (end === text.length) break
  }
  return text.slice(0, Math.min(end, partLength))
}

function Past({ name }: { name: string }): JSX.Element | null {
  const { address, go, history } = useScreen()
  const { answer, error, asked } = history
  const [last, setLast] = useState<number>()
  useEffect(() => setLast(undefined), [name])
  if (error !== undefined || answer === undefined || asked?.key !== name) return null
  const { changes } = answer
  /** One: what it did. With Shift: what all from the last one on did together. */
  const choose = (at: number, isSeveral: boolean): void => {
    const other = isSeveral && last !== undefined ? last : at
    const [newer, older] = [changes[Math.min(at, other)], changes[Math.max(at, other)]]
    if (newer === undefined || older === undefined) return
    setLast(other)
    go({ from: String(older.from), to: String(newer.to) })
  }
  const isIn = ({ revision, from, to }: Change): boolean => {
    if (address.from === undefined) return false
    const [first, last] = [Number(address.from), Number(address.to ?? Number.POSITIVE_INFINITY)]
    return first === last ? from === first && to === last : revision > first && revision <= last
  }
  const onKeyDown = (event: KeyboardEvent): void => {
    const items = [...(event.currentTarget as HTMLElement).querySelectorAll<HTMLElement>('.change')]
    const at = items.indexOf(document.activeElement as HTMLElement)
    const step = { ArrowDown: 1, ArrowUp: -1, Enter: 0 }[event.key]
    if (step === undefined) return
    items[at + step]?.focus()
    choose(at + step, event.shiftKey)
    event.preventDefault()
    event.stopPropagation()
  }
  return (
    <section class="history" aria-label="History">
      <h2>
        History <span class="dim">{counted(changes.length, 'change')}</span>
        <span class="grow" />
        {address.from !== undefined && <span class="dim">Shift takes several</span>}
      </h2>
      <div role="listbox" aria-label="Changes" onKeyDown={onKeyDown}>
        {changes.map((change, at) => (
          // biome-ignore lint/a11y/useKeyWithClickEvents: the list has the keys.
          <div
            class={isIn(change) ? 'change in' : 'change'}
            key={change.revision}
            role="option"
            tabIndex={at === 0 ? 0 : -1}
            aria-selected={isIn(change)}
            onClick={(event) => choose(at, event.shiftKey)}
          >
            <span class="rail" />
            <span class="number">{change.revision}</span>
            <span class="dim">
              {change.isLoose && 'by '}
              {change.time && clock(change.time, Date.now())}
            </span>
            <span class="words">{visible(change.words)}</span>
          </div>
        ))}
      </div>
      <Older history={answer} />
    </section>
  )
}

const Older = ({ history: { isCut, isCompacted } }: { history: History }): JSX.Element | null =>
  isCut || isCompacted ? (
    <p class="older">{isCut ? 'Older changes are not shown' : 'Older changes are compacted'}</p>
  ) : null
