// This module renders the header of the web UI: the menus that select the source (a cluster, file
// or backup) and the moment (a revision or time), the tabs of the four views, and whether the UI
// is live and can write.

import type { JSX } from 'preact'
import { useState } from 'preact/hooks'
import { formatCount } from '../../../platform/plural.js'
import { escapeInvisible, formatTime } from '../model/format.js'
import { formatRevisionTime, listMomentShortcuts } from '../model/history/timeline-scale.js'
import { missingViewReason } from '../model/session/capabilities.js'
import { callMethod } from './api-client.js'
import { BackupLosses, BackupWarning } from './backup-status.js'
import { CopyableCommand, focusRows, Icon, Popover } from './components.js'
import { useApp } from './hooks.js'
import { LiveStatus } from './live-status.js'
import { shortcutHelp } from './shortcuts.js'
import { SourcePicker } from './source-picker.js'
import { useQuery } from './use-query.js'

const views = [
  ['keys', 'Keys'],
  ['space', 'Space'],
  ['cluster', 'Cluster'],
  ['access', 'Access'],
] as const

export function Header(): JSX.Element {
  const { sessionInfo, route, navigate } = useApp()
  const availableViews = views.filter(([id]) => missingViewReason(sessionInfo, id) === undefined)
  return (
    <header class="head">
      <h1 class="word">tsctl</h1>
      <span class="where">
        <SourceMenu />
        <span class="dim">@</span>
        <MomentMenu />
      </span>
      <nav aria-label="Views">
        {availableViews.map(([id, name], index) => (
          <button
            type="button"
            key={id}
            aria-current={route.view === id ? 'page' : undefined}
            title={`${name} (${index + 1})`}
            onClick={() => navigate({ view: id }, true)}
          >
            {name}
          </button>
        ))}
      </nav>
      <span class="grow" />
      <LiveStatus />
      <BackupWarning />
      <WritesMenu />
      <WriteModeIndicator />
      <Popover name="keys" label="?" title="Keyboard shortcuts (?)" buttonClass="quiet">
        {() => (
          <>
            <h3>Keyboard shortcuts</h3>
            <dl class="keys">
              {shortcutHelp.map(([keys, description]) => [
                <dt key={keys}>
                  {keys.split(' ').map((key) => (
                    <kbd key={key}>{key}</kbd>
                  ))}
                </dt>,
                <dd key={description}>{description}</dd>,
              ])}
            </dl>
          </>
        )}
      </Popover>
    </header>
  )
}

function SourceMenu(): JSX.Element {
  const { sessionInfo, openSource, cluster } = useApp()
  const { result } = cluster
  const state = cluster.error !== undefined ? 'bad' : (result?.state ?? '')
  const label = (
    <>
      <i class={`dot ${state}`} /> <span>{escapeInvisible(sessionInfo.name)}</span>{' '}
      <Icon name="open" />
    </>
  )
  return (
    <Popover name="source" label={label} title="Switch to another cluster or backup (c)">
      {(close) => (
        <>
          {result && (
            <p class="about dim">
              {escapeInvisible(sessionInfo.name)}: {result.verdict}
            </p>
          )}
          <SourcePicker
            current={sessionInfo.from ?? sessionInfo.name}
            onSelect={(source) => {
              close()
              openSource(source === '' ? undefined : source)
            }}
          />
          <div class="about">
            <p>To open a file or the data directory of a stopped member, run:</p>
            <CopyableCommand text="tsctl ui --from backup.db" />
          </div>
        </>
      )}
    </Popover>
  )
}

function MomentMenu(): JSX.Element {
  const { route } = useApp()
  const { at } = route
  const { result } = useQuery('moment', at === undefined ? undefined : { at })
  const time = result?.time
  const label = (
    <>
      {at ?? 'now'} {time && <span class="time">{formatRevisionTime(time, Date.now())}</span>}{' '}
      <Icon name="open" />
    </>
  )
  const buttonClass = at === undefined ? '' : 'past'
  return (
    <Popover
      name="moment"
      label={label}
      title="Go to a revision or time (@)"
      buttonClass={buttonClass}
    >
      {(close) => <MomentPicker onClose={close} />}
    </Popover>
  )
}

function MomentPicker({ onClose }: { onClose(): void }): JSX.Element {
  const { navigate, revision, timeline } = useApp()
  const [problem, setProblem] = useState('')
  const selectMoment = (at: string | undefined): void => {
    onClose()
    focusRows()
    navigate({ at }, true)
  }
  const resolveMoment = (at: string): void => {
    if (/^@?(now)?$/.test(at)) {
      selectMoment(undefined)
      return
    }
    callMethod('moment', { at }).then(
      ({ revision: resolvedRevision }) =>
        selectMoment(resolvedRevision >= revision ? undefined : String(resolvedRevision)),
      (error: Error) => setProblem(error.message),
    )
  }
  const now = Date.now()
  return (
    <>
      <input
        class="mono"
        aria-label="Revision or time"
        placeholder={`${revision - 1}, 14:05, 20m, yesterday`}
        onKeyDown={(event) => {
          if (event.key === 'Enter') resolveMoment(event.currentTarget.value.trim())
        }}
      />
      {problem !== '' && (
        <p class="bad wrap" role="alert">
          {escapeInvisible(problem)}
        </p>
      )}
      <button type="button" class="choice" onClick={() => selectMoment(undefined)}>
        Now <span class="dim mono">{revision}</span>
      </button>
      {timeline !== undefined &&
        listMomentShortcuts(timeline, now).map(({ name, revision: target, time, age }) => {
          // Only the backup knows how much time has elapsed, so an age is resolved as if typed.
          const isResolved = age !== undefined && timeline.snapshots.length > 0
          return (
            <button
              type="button"
              class="choice"
              key={name}
              onClick={() => (isResolved ? resolveMoment(age) : selectMoment(String(target)))}
            >
              {name}
              <span class="dim mono">
                {!isResolved && target} {time !== undefined && formatTime(time, now)}
              </span>
            </button>
          )
        })}
      <BackupLosses />
      {timeline?.problem !== undefined && (
        <p class="bad wrap">{escapeInvisible(timeline.problem)}</p>
      )}
    </>
  )
}

/** Renders the menu of the writes made in this session, each with an undo button. */
function WritesMenu(): JSX.Element | null {
  const { writes, setIntent } = useApp()
  if (writes.length === 0) return null
  const label = (
    <>
      {formatCount(writes.length, 'change')} made here <Icon name="open" />
    </>
  )
  return (
    <Popover name="writes" label={label} title="Changes made here" buttonClass="quiet">
      {(close) =>
        writes.map((write) => (
          <div class="choice" key={write.id}>
            <span>
              {escapeInvisible(write.title)} <span class="dim mono">{write.revision}</span>
            </span>
            <button
              type="button"
              onClick={() => {
                close()
                setIntent({ what: 'undo', write: write.id })
              }}
            >
              Undo…
            </button>
          </div>
        ))
      }
    </Popover>
  )
}

function WriteModeIndicator(): JSX.Element {
  const { sessionInfo } = useApp()
  if (sessionInfo.canWrite) return <b class="writes">Can write</b>
  return (
    <Popover name="mode" label="Read only" title="About read-only mode" buttonClass="quiet">
      {() => (
        <div class="about">
          <p>
            <b>This page is read-only.</b>
          </p>
          {sessionInfo.refusal !== undefined && <p>{escapeInvisible(sessionInfo.refusal)}</p>}
          {sessionInfo.kind === 'file' && <p>Backups and files cannot be changed.</p>}
          {sessionInfo.refusal === undefined && sessionInfo.kind === 'cluster' && (
            <>
              <p>
                To edit keys, start it with --write. Every change is previewed and can be undone.
              </p>
              <CopyableCommand text={`${sessionInfo.command} ui --write`} />
            </>
          )}
        </div>
      )}
    </Popover>
  )
}
