// This module renders whether the web UI is live: a label in the header of every view, and a notice
// below the header while the page is outdated.
import type { JSX } from 'preact'
import { useApp } from './hooks.js'

const dotClasses = { live: 'dot good', connecting: 'dot', fixed: 'dot', outdated: 'dot bad' }

export function LiveStatus(): JSX.Element {
  const { state, label, explanation } = useApp().liveness
  return (
    <section class={`liveness ${state}`} aria-label="Updates" title={explanation}>
      <i class={dotClasses[state]} /> {label}
    </section>
  )
}

export function OutageNotice(): JSX.Element | null {
  const { state, explanation } = useApp().liveness
  if (state !== 'outdated') return null
  return (
    <p class="outage" aria-live="polite">
      <b>Not live.</b> {explanation}
    </p>
  )
}
