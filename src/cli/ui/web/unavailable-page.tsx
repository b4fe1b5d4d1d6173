// This module renders the page that replaces the web UI while a cluster is unreachable or refuses
// the login, or a backup is unreadable. It shows the error with its suggested remedy, and the other
// sources that the user can open. If the error is retryable, `useQuery` repeats the failed request.
import type { JSX } from 'preact'
import { escapeInvisible } from '../model/format.js'
import { AskError, isRetryable } from './api-client.js'
import type { AppState } from './hooks.js'
import { SourcePicker } from './source-picker.js'

interface UnavailablePageProps {
  source: string | undefined
  error: Error
  openSource: AppState['openSource']
}

export function UnavailablePage({ source, error, openSource }: UnavailablePageProps): JSX.Element {
  const isDisconnected = error instanceof AskError && (error.status === 0 || error.status === 401)
  const problem = isRetryable(error) ? 'is not responding' : 'cannot be opened'
  return (
    <main class="blank" aria-live="assertive">
      <h1>
        {isDisconnected
          ? 'This page is disconnected from tsctl ui'
          : `${escapeInvisible(source ?? 'The cluster')} ${problem}`}
      </h1>
      {error.message.split('\n').map((line) => (
        <p class="wrap reason" key={line}>
          {escapeInvisible(line)}
        </p>
      ))}
      {isRetryable(error) && <p class="dim">The page tries again every few seconds.</p>}
      {!isDisconnected && (
        <div class="elsewhere">
          <SourcePicker
            current={source}
            onSelect={(next) => openSource(next === '' ? undefined : next)}
          />
        </div>
      )}
    </main>
  )
}
