// no-answer.tsx: instead of the page, as long as a cluster does not answer or a backup cannot be
// read: what was seen, what helps, and where else to look. It is tried again by itself.
import type { JSX } from 'preact'
import { visible } from '../model/shown.js'
import { AskError, mayAnswerLater } from './ask.js'
import { Sources } from './sources.js'
import type { Screen } from './use.js'

interface NoAnswerParts {
  source: string | undefined
  error: Error
  goTo: Screen['goTo']
}

export function NoAnswer({ source, error, goTo }: NoAnswerParts): JSX.Element {
  const isOver = error instanceof AskError && (error.status === 0 || error.status === 401)
  return (
    <main class="blank" aria-live="assertive">
      <h1>
        {isOver ? 'This page is cut off' : `${visible(source ?? 'The cluster')} does not answer`}
      </h1>
      {error.message.split('\n').map((line) => (
        <p class="wrap reason" key={line}>
          {visible(line)}
        </p>
      ))}
      {mayAnswerLater(error) && <p class="dim">The page tries again every few seconds.</p>}
      {!isOver && (
        <div class="elsewhere">
          <Sources current={source} onChoose={(next) => goTo(next === '' ? undefined : next)} />
        </div>
      )}
    </main>
  )
}
