// This module renders the web UI's previews of changes. Such a preview is
// called a plan, and is shown with a button that executes it. Edits, deletions, restores and undos
// all work the same way: they are checked against the context's write restrictions, previewed and
// then written, and they can be undone.

import type { JSX } from 'preact'
import { useEffect, useLayoutEffect, useRef, useState } from 'preact/hooks'
import { formatCount } from '../../../platform/plural.js'
import {
  formatOptionLabel,
  includesKind,
  listOptionalKeys,
  toggleKind,
} from '../model/editing/restore-options.js'
import { describeWriteState, formatWriteResult } from '../model/editing/write-message.js'
import { escapeInvisible, splitKey } from '../model/format.js'
import { toDiffLines } from '../model/history/diff-lines.js'
import type { OptionalKeys, Plan, WriteResult } from '../model/protocol.js'
import { callMethod, isRetryable } from './api-client.js'
import { changeSymbols, focusRows, Icon } from './components.js'
import { UnifiedDiff } from './diff-view.js'
import { useApp } from './hooks.js'
import { useQuery } from './use-query.js'
import { useShortKeys } from './use-short-keys.js'

/**
 * Renders the plan for `intent`, the change that the user has requested, in place of the detail
 * pane.
 */
export function PlanView(): JSX.Element {
  const { intent, setIntent, writeState } = useApp()
  const { result: plan, error, isSlow, reload } = useQuery('plan', intent)
  const container = useRef<HTMLElement>(null)
  // The options change only what a restore includes. They keep their place and the focus while the
  // next plan loads, and if it fails, so that the user can switch them off again.
  const subject = JSON.stringify({ ...intent, include: undefined })
  const known = useRef<{ subject: string; restore: Plan['restore'] }>(undefined)
  if (plan !== undefined) known.current = { subject, restore: plan.restore }
  const options = known.current?.subject === subject ? known.current.restore?.options : undefined
  useLayoutEffect(() => container.current?.focus(), [subject])
  return (
    <section class="detail" aria-label="Change">
      <header>
        <h1>{plan === undefined ? 'What would change' : escapeInvisible(plan.title)}</h1>
      </header>
      {plan !== undefined && (
        <p class="facts">
          {summarizePlan(plan)}. {describeWriteState(writeState)}
        </p>
      )}
      {isSlow && <p class="late">Preparing the preview…</p>}
      {/* biome-ignore lint/a11y/noNoninteractiveTabindex: keyboard scrolling needs focus. */}
      <section class="shown" ref={container} tabIndex={0} aria-label="Keys that would change">
        {options?.map((option) => (
          <RestoreOption key={option.kind} option={option} />
        ))}
        {error === undefined ? (
          <PlanItems plan={plan} />
        ) : (
          <RejectionNotice reason={error.message} />
        )}
      </section>
      <PlanActions plan={plan} onCancel={() => setIntent(undefined)} onStale={reload} />
    </section>
  )
}

/** Renders keys that a restore changes only on request, with the checkbox that includes them. */
function RestoreOption({ option }: { option: OptionalKeys }): JSX.Element | null {
  const { intent, setIntent } = useApp()
  if (intent?.what !== 'restore' && intent?.what !== 'undelete') return null
  const label = formatOptionLabel(option)
  return (
    <div class="restore-option">
      <label>
        <input
          type="checkbox"
          checked={includesKind(intent, option.kind)}
          onChange={() => setIntent(toggleKind(intent, option.kind))}
        />
        {label}
      </label>
      {/* biome-ignore lint/a11y/noNoninteractiveTabindex: keyboard scrolling needs focus. */}
      <ul class="dim" tabIndex={0} aria-label={`The ${option.kind} keys`}>
        {listOptionalKeys(option).map((line) => (
          <li key={line}>{escapeInvisible(line)}</li>
        ))}
      </ul>
    </div>
  )
}

function summarizePlan({ addedCount: added, writtenCount, deletedCount }: Plan): string {
  const changed = writtenCount - added
  const phrases = [
    ...(added > 0 ? [`${added} to create`] : []),
    ...(changed > 0 ? [`${changed} to change`] : []),
    ...(deletedCount > 0 ? [`${deletedCount} to delete`] : []),
  ]
  return phrases.join(', ') || 'nothing to change'
}

export function PlanItems({ plan }: { plan: Plan | undefined }): JSX.Element | null {
  const shorten = useShortKeys('.item .key')
  if (plan === undefined) return null
  const labels = shorten(plan.items.map(({ key }) => key)).map(splitKey)
  const omittedCount = plan.writtenCount + plan.deletedCount - plan.items.length
  return (
    <div class="items">
      {plan.items.map(({ key, mark, summary }, index) => (
        <div class="item" key={key}>
          <i class={mark}>{changeSymbols[mark]}</i>
          <span class="key" title={escapeInvisible(key)}>
            <span class="dim">{labels[index]?.[0]}</span>
            {labels[index]?.[1]}
          </span>
          <span class="words dim">{escapeInvisible(summary)}</span>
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

export const RejectionNotice = ({ reason }: { reason: string }): JSX.Element => (
  <p class="notice warning" role="alert" data-blocks-write={reason}>
    <Icon name="lock" /> {escapeInvisible(reason)}
  </p>
)

/**
 * Renders the confirm and cancel buttons. A rejected plan shows the reason instead of a confirm
 * button.
 */
export function PlanActions({
  plan,
  onCancel,
  onStale,
}: {
  plan: Plan | undefined
  onCancel(): void
  /** Requests a new plan, because repeating the write of this one would fail again. */
  onStale(): void
}): JSX.Element {
  const { setWrites, setCommand, intent, setIntent, setEditing, showToast } = useApp()
  const { writeState, setWriteState } = useApp()
  const isWriting = writeState === 'running'
  const [failure, setFailure] = useState<string>()
  const isOpen = useRef(true)
  useLayoutEffect(() => {
    // An unconfirmed outcome belongs to one preview.
    const forgetOutcome = () => setWriteState((state) => (state === 'running' ? state : undefined))
    forgetOutcome()
    return () => {
      isOpen.current = false
      forgetOutcome()
    }
  }, [])
  useEffect(() => setFailure(undefined), [intent])
  useEffect(() => setCommand(plan?.command), [plan?.command, setCommand])
  const count = (plan?.writtenCount ?? 0) + (plan?.deletedCount ?? 0)
  const onWritten = (written: WriteResult): void => {
    const hasWritten = written.writtenCount + written.deletedCount > 0
    if (hasWritten)
      setWrites((writes) => [written, ...writes.filter(({ id }) => id !== written.id)])
    setWriteState(undefined)
    showToast(formatWriteResult(written))
    // The user may have begun another change, which must stay open.
    if (!isOpen.current) return
    setIntent(undefined)
    // If nothing was written because of a conflict, the editor stays open with its text.
    if (hasWritten) setEditing(undefined)
    // If the focused element has been removed, move the focus to the list.
    requestAnimationFrame(() => document.activeElement === document.body && focusRows())
  }
  const onFailed = async (error: Error): Promise<void> => {
    // A part may have been written, which `u` must then undo before any earlier change.
    await callMethod('writes', {}).then(setWrites, () => undefined)
    setWriteState(isRetryable(error) ? 'unconfirmed' : undefined)
    if (isOpen.current) setFailure(error.message)
    else showToast(`Writing failed: ${error.message}`)
    if (!isRetryable(error)) onStale()
  }
  const write = (): void => {
    if (plan === undefined || isWriting) return
    setWriteState('running')
    setFailure(undefined)
    void callMethod('write', { plan: plan.id }).then(onWritten, onFailed)
  }
  const isDeleting = plan !== undefined && plan.deletedCount > 0
  const skipNote = plan?.isOverwrite ? '' : 'Keys that change in the meantime are skipped. '
  const verb = isDeleting && plan.writtenCount === 0 ? 'Delete' : 'Write'
  return (
    <div class="doing">
      {failure !== undefined && (
        <p class="notice warning" role="alert">
          <Icon name="warning" /> Writing failed: {escapeInvisible(failure)}
        </p>
      )}
      {plan?.refusal !== undefined && <RejectionNotice reason={plan.refusal} />}
      {plan !== undefined && plan.refusal === undefined && count > 0 && (
        <p class="dim">{isWriting ? 'Writing…' : `${skipNote}You can undo this.`}</p>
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
        <button type="button" data-does="leave" onClick={onCancel}>
          Cancel
        </button>
      </p>
    </div>
  )
}
