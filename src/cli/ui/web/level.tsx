// level.tsx: what stands beside the list while no key is chosen: how large the level is, and what
// was changed there last.
import type { JSX } from 'preact'
import { useRef } from 'preact/hooks'
import { timeOf } from '../model/readings.js'
import { agoText, visible } from '../model/shown.js'
import { Icon, keysText } from './parts.js'
import { useAnswer, useScreen } from './use.js'

export function Level(): JSX.Element {
  const { start, address, revision, timeline, isReady, go, intend } = useScreen()
  const { in: level, at } = address
  const size = useRef(0)
  // That looks at all keys of the level: if they are many, not after every write.
  const { answer, asked } = useAnswer(
    'recent',
    at || !isReady ? undefined : { prefix: level },
    Math.floor(revision / (size.current > 1000 ? 10 : 1)),
  )
  size.current = answer?.count ?? 0
  if (answer === undefined || answer.count === 0) {
    return <section class="detail" aria-label="Value" />
  }
  const { prefix = level } = asked ?? {}
  const isProtected = start.protected.some((one) => prefix !== '' && prefix.startsWith(one))
  const text = (changed: number): string => {
    const time = timeline && timeOf(timeline.readings, changed)
    return time ? agoText(time.to, Date.now()) : String(changed)
  }
  return (
    <section class="detail" aria-label="Level">
      <header>
        <h1>{visible(prefix) || 'All keys'}</h1>
      </header>
      <p class="facts">
        <span>{keysText(answer.count)}</span>
        {isProtected && (
          <span>
            <Icon name="lock" /> protected from deletion
          </span>
        )}
      </p>
      {answer.rows.length > 0 && <h2 class="recents">Last changes</h2>}
      {answer.rows.map(({ key, revision: changed, value }) => (
        <button type="button" class="recent" key={key} onClick={() => go({ key })}>
          <span class="dim">{text(changed)}</span>
          <span class="mono">{visible(key.slice(prefix.length))}</span>
          <span class="mono dim">{value && visible(value.text)}</span>
        </button>
      ))}
      {start.canWrite && !isProtected && prefix !== '' && (
        <p class="actions">
          <button type="button" onClick={() => intend({ what: 'deleteLevel', prefix })}>
            Delete {keysText(answer.count)}…
          </button>
        </p>
      )}
    </section>
  )
}
