// head.tsx: which cluster or file this is, at which moment; the four views; whether the page can
// write.
import type { JSX } from 'preact'
import { useState } from 'preact/hooks'
import { namedMoments, spanText } from '../model/scale.js'
import { clock, counted, visible } from '../model/shown.js'
import { ask } from './ask.js'
import { keyTexts } from './keyboard.js'
import { CommandLine, Icon, Opening, toRows } from './parts.js'
import { Sources } from './sources.js'
import { useAnswer, useScreen } from './use.js'

const views = [
  ['keys', 'Keys'],
  ['space', 'Space'],
  ['cluster', 'Cluster'],
  ['access', 'Access'],
] as const

export function Head(): JSX.Element {
  const { start, address, go } = useScreen()
  const shown = views.filter(([id]) => start.kind === 'cluster' || id === 'keys' || id === 'space')
  return (
    <header class="head">
      <h1 class="word">tsctl</h1>
      <span class="where">
        <SourceBox />
        <span class="dim">@</span>
        <MomentBox />
      </span>
      <nav aria-label="Views">
        {shown.map(([id, name], at) => (
          <button
            type="button"
            key={id}
            aria-current={address.view === id ? 'page' : undefined}
            title={`${name} (${at + 1})`}
            onClick={() => go({ view: id }, true)}
          >
            {name}
          </button>
        ))}
      </nav>
      <span class="grow" />
      <Writes />
      <Mode />
      <Opening name="keys" label="?" title="Keys of this page (?)" kind="quiet">
        {() => (
          <>
            <h3>Keys</h3>
            <dl class="keys">
              {keyTexts.map(([keys, what]) => [
                <dt key={keys}>
                  {keys.split(' ').map((key) => (
                    <kbd key={key}>{key}</kbd>
                  ))}
                </dt>,
                <dd key={what}>{what}</dd>,
              ])}
            </dl>
          </>
        )}
      </Opening>
    </header>
  )
}

function SourceBox(): JSX.Element {
  const { start, goTo, cluster } = useScreen()
  const { answer, error } = cluster
  const state = error !== undefined ? 'bad' : (answer?.state ?? 'good')
  const label = (
    <>
      <i class={`dot ${state}`} /> <span>{visible(start.name)}</span> <Icon name="open" />
    </>
  )
  return (
    <Opening name="source" label={label} title="Another cluster or backup (c)">
      {(close) => (
        <>
          {answer && (
            <p class="about dim">
              {visible(start.name)}: {answer.verdict}
            </p>
          )}
          <Sources
            current={start.from ?? start.name}
            onChoose={(source) => {
              close()
              goTo(source === '' ? undefined : source)
            }}
          />
          <div class="about">
            <p>A file, or the directory of a stopped member, has a page of its own:</p>
            <CommandLine text="tsctl ui --from backup.db" />
          </div>
        </>
      )}
    </Opening>
  )
}

function MomentBox(): JSX.Element {
  const { address } = useScreen()
  const { at } = address
  const { answer } = useAnswer('moment', at === undefined ? undefined : { at })
  const time = answer?.revision === Number(at) ? answer?.time : undefined
  const label = (
    <>
      {at ?? 'now'} {time && <span class="time">{spanText(time, Date.now())}</span>}{' '}
      <Icon name="open" />
    </>
  )
  const kind = at === undefined ? '' : 'past'
  return (
    <Opening name="moment" label={label} title="Another moment (@)" kind={kind}>
      {(close) => <Moments onClose={close} />}
    </Opening>
  )
}

function Moments({ onClose }: { onClose(): void }): JSX.Element {
  const { go, revision, timeline } = useScreen()
  const [problem, setProblem] = useState('')
  const set = (at: string | undefined): void => {
    onClose()
    toRows()
    go({ at, from: undefined, to: undefined }, true)
  }
  const read = (at: string): void => {
    ask('moment', { at }).then(
      ({ revision: found }) => set(found >= revision ? undefined : String(found)),
      (error: Error) => setProblem(error.message),
    )
  }
  const now = Date.now()
  return (
    <>
      <input
        class="mono"
        aria-label="Moment"
        placeholder={`${revision - 1}, 14:05, 20m, 2026-12-24 08:00`}
        onKeyDown={(event) => {
          if (event.key === 'Enter') read(event.currentTarget.value.trim())
        }}
      />
      {problem !== '' && (
        <p class="bad wrap" role="alert">
          {visible(problem)}
        </p>
      )}
      <button type="button" class="choice" onClick={() => set(undefined)}>
        Now <span class="dim mono">{revision}</span>
      </button>
      {timeline !== undefined &&
        namedMoments(timeline, now).map(({ name, revision: then, time }) => (
          <button type="button" class="choice" key={name} onClick={() => set(String(then))}>
            {name}
            <span class="dim mono">
              {then} {time !== undefined && clock(time, now)}
            </span>
          </button>
        ))}
      {timeline?.problem !== undefined && <p class="bad wrap">{visible(timeline.problem)}</p>}
    </>
  )
}

/** What was changed from here, each with its way back. */
function Writes(): JSX.Element | null {
  const { writes, intend } = useScreen()
  if (writes.length === 0) return null
  const label = (
    <>
      {counted(writes.length, 'change')} made here <Icon name="open" />
    </>
  )
  return (
    <Opening name="writes" label={label} title="Changes made here" kind="quiet">
      {(close) =>
        writes.map((written) => (
          <div class="choice" key={written.id}>
            <span>
              {visible(written.title)} <span class="dim mono">{written.revision}</span>
            </span>
            <button
              type="button"
              onClick={() => {
                close()
                intend({ what: 'undo', write: written.id })
              }}
            >
              Undo…
            </button>
          </div>
        ))
      }
    </Opening>
  )
}

function Mode(): JSX.Element {
  const { start } = useScreen()
  if (start.canWrite) return <b class="writes">Can write</b>
  return (
    <Opening name="mode" label="Read only" title="What this page may do" kind="quiet">
      {() => (
        <div class="about">
          <p>
            <b>This page cannot change anything.</b>
          </p>
          {start.refusal !== undefined && <p>{visible(start.refusal)}</p>}
          {start.refusal === undefined && start.kind === 'cluster' && (
            <>
              <p>
                With --write it can. Every change is then shown before it is made, and can be
                undone.
              </p>
              <CommandLine text={`${start.command} ui --write`} />
            </>
          )}
        </div>
      )}
    </Opening>
  )
}
