// This module renders the web UI's previews of changes. Such a preview is
// called a plan, and is shown with a button that executes it. Edits, deletions, restores and undos
// all work the same way: they are checked against the context's write restrictions, previewed and
// then written, and they can be undone.

import type { JSX } from 'preact'
import { useEffect, useLayoutEffect, useRef, useState } from 'preact/hooks'
import { formatCount } from '../../../platform/plural.js'
import { escapeInvisible, splitKey } from '../model/format.js'
import { toDiffLines } from '../model/history/diff-lines.js'
import type { Plan } from '../model/protocol.js'
import { callMethod } from './api-client.js'
import { changeSymbols, Icon } from './components.js'
import { UnifiedDiff } from './diff-view.js'
import { isJsonEqual, useApp, useQuery } from './hooks.js'
import { useShortKeys } from './use-short-keys.js'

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
      {isSlow && <p class="late">Preparing the preview…</p>}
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
        <div class={`item ${mark}`} key={key}>
          <i>{changeSymbols[mark]}</i>
          <span class="key" title={escapeInvisible(key)}>
            <span class="dim">{labels[index]?.[0]}</span>
            {labels[index]?.[1]}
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

export const RejectionNotice = ({ reason }: { reason: string }): JSX.Element => (
  <p class="notice warning" role="alert">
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
        <p class="dim">Keys that change in the meantime are skipped. You can undo this.</p>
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
