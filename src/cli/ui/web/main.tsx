// This module is the entry point of the web UI (`tsctl ui`). It owns the shared state and renders
// the header, the cluster's health, one of the four views, the timeline, and a footer with the
// equivalent tsctl command.
import './bootstrap.js'
import { type JSX, render } from 'preact'
import { useCallback, useEffect, useLayoutEffect, useMemo, useRef, useState } from 'preact/hooks'
import { describeWriteState, type WriteState } from '../model/editing/write-message.js'
import { equivalentCommand } from '../model/equivalent-command.js'
import { escapeInvisible } from '../model/format.js'
import {
  maxTimelineObservations,
  mergeObservations,
  ObservationLog,
} from '../model/history/revision-times.js'
import { loadedRows } from '../model/keys/listing.js'
import type { ChangeIntent, SessionInfo, Timeline, WriteResult } from '../model/protocol.js'
import { missingViewReason } from '../model/session/capabilities.js'
import { describeLiveness } from '../model/session/liveness.js'
import { AccessView } from './access.js'
import { setRequestSource } from './api-client.js'
import { ClusterView } from './cluster.js'
import { copyText, Icon } from './components.js'
import { DetailPane } from './detail-pane.js'
import { DirectoryTree } from './directory-tree.js'
import { Header } from './header.js'
import { HealthBar } from './health-bar.js'
import { AppContext, type AppState, useApp } from './hooks.js'
import { ListPane } from './list-pane.js'
import { OutageNotice } from './live-status.js'
import { changeRoute, formatRoute, parseRoute, type Route } from './route.js'
import { handleShortcut } from './shortcuts.js'
import { SpaceView } from './space.js'
import { TimelineBar } from './timeline-bar.js'
import { UnavailablePage } from './unavailable-page.js'
import { useListing } from './use-listing.js'
import { healthPollIntervalMs, useClusterHealth, useLiveUpdates } from './use-live-updates.js'
import { useQuery } from './use-query.js'

/**
 * Keeps the route, which describes what the UI shows, in sync with the URL fragment and the
 * browser's history.
 */
function useRoute(sessionInfo: SessionInfo): [Route, AppState['navigate']] {
  const readRoute = useCallback((): Route => {
    const parsed = parseRoute(location.hash)
    const hasView = missingViewReason(sessionInfo, parsed.view) === undefined
    const route: Route = hasView ? parsed : { ...parsed, view: 'keys' }
    const hasExplicitRoute = /[#&?](in|key|at|find|deleted)=|#(?!keys)./.test(location.hash)
    if (hasExplicitRoute) return route
    const { prefix, key, at } = sessionInfo
    return { ...route, in: prefix, key, at, isOnlyChanged: at !== undefined && key === undefined }
  }, [sessionInfo])
  const [route, setRoute] = useState(readRoute)
  const current = useRef(route)
  current.current = route
  useEffect(() => {
    const onPopState = (): void => setRoute(readRoute())
    addEventListener('popstate', onPopState)
    return () => removeEventListener('popstate', onPopState)
  }, [readRoute])
  const navigate = useCallback((changes: Partial<Route>, addsHistoryEntry = false): void => {
    const next = changeRoute(current.current, changes)
    const fragment = formatRoute(next)
    if (fragment === formatRoute(current.current)) return
    current.current = next
    history[addsHistoryEntry ? 'pushState' : 'replaceState'](null, '', fragment)
    setRoute(next)
  }, [])
  return [route, navigate]
}

/**
 * Polls the timeline of a cluster, because no live update reports a compaction. In between, it adds
 * the revisions that the UI observes itself.
 */
function useTimeline({
  revision,
  isReady,
  liveUpdate,
  sessionInfo,
}: Pick<AppState, 'revision' | 'isReady' | 'liveUpdate' | 'sessionInfo'>): Timeline | undefined {
  const restoreCount = liveUpdate?.restoreCount
  const pollMs = sessionInfo.kind === 'cluster' ? healthPollIntervalMs : undefined
  const query = useQuery('timeline', isReady ? {} : undefined, { pollMs, version: restoreCount })
  const result = query.last?.result
  const log = useMemo(() => new ObservationLog(maxTimelineObservations), [restoreCount])
  useMemo(() => {
    // The last revision of a file was current at some earlier time.
    if (sessionInfo.kind === 'file') return
    const time = Date.now()
    // The previous revision was current until now.
    log.add(log.observations.at(-1)?.revision ?? revision, time)
    log.add(revision, time)
  }, [revision])
  useMemo(() => log.dropBefore(result?.observations.at(-1)?.revision ?? 0), [result])
  return useMemo(() => {
    if (result === undefined) return undefined
    const observations = mergeObservations(result.observations, log.observations)
    return { ...result, observations, newest: Math.max(result.newest, revision) }
  }, [result, revision])
}

const historyDebounceMs = 150

const toastDurationMs = 3000

const openEditMessage = 'Write or cancel your edit first'

interface AppProps {
  sessionInfo: SessionInfo
  openSource: AppState['openSource']
}

function App({ sessionInfo, openSource }: AppProps): JSX.Element {
  const [route, navigate] = useRoute(sessionInfo)
  const { revision, liveUpdate, outage } = useLiveUpdates(sessionInfo)
  const rowList = useListing(route, sessionInfo)
  const [isReady, setReady] = useState(false)
  // Other requests wait until the first rows are rendered, because they would delay those rows.
  const isListSettled = rowList.isLoaded || rowList.error !== undefined
  useEffect(() => setReady((previous) => previous || isListSettled), [isListSettled])
  const needsHealth = sessionInfo.kind === 'cluster' && (isReady || route.view !== 'keys')
  const { cluster, backup } = useClusterHealth(needsHealth, outage)
  const timeline = useTimeline({ revision, isReady, liveUpdate, sessionInfo })
  const [writes, setWrites] = useState<readonly WriteResult[]>(sessionInfo.writes)
  const history = useQuery('history', route.key === undefined ? undefined : { key: route.key }, {
    version: `${timeline?.oldest} ${writes.length}`,
    debounceMs: historyDebounceMs,
  })
  const liveness = describeLiveness(
    { kind: sessionInfo.kind, revision, outage, observations: timeline?.observations },
    Date.now(),
  )
  const [toast, showToast] = useState('')
  const [intent, setIntent] = useState<ChangeIntent>()
  const [editing, setEditing] = useState<AppState['editing']>()
  const [command, setCommand] = useState<string>()
  const [usesCopy, setUsesCopy] = useState(false)
  // The history of a file can be slow to read, so it is searched only on request.
  const needsDeleted = route.showsDeleted || (isReady && sessionInfo.kind === 'cluster')
  const deletedParams = { prefix: route.in, isRecent: !route.showsDeleted }
  const deleted = useQuery('deleted', needsDeleted ? deletedParams : undefined, { version: writes })
  // The preview of a restore follows the timeline, and closes when that returns to now.
  useLayoutEffect(() => {
    const { at } = route
    if (intent?.what === 'restore') setIntent(at === undefined ? undefined : { ...intent, at })
  }, [route.at])
  useEffect(() => {
    if (toast === '') return undefined
    const timer = setTimeout(() => showToast(''), toastDurationMs)
    return () => clearTimeout(timer)
  }, [toast])
  const [writeState, setWriteState] = useState<WriteState>()
  const isChanging = (intent ?? editing) !== undefined
  const status =
    toast || (writeState === undefined || isChanging ? '' : describeWriteState(writeState))
  const app: AppState = {
    sessionInfo,
    route,
    navigate,
    openSource: (source) =>
      editing === undefined ? openSource(source) : showToast(openEditMessage),
    revision,
    timeline,
    rowList,
    isReady,
    history,
    cluster,
    backup,
    deleted,
    usesCopy,
    setUsesCopy,
    liveUpdate,
    liveness,
    showToast,
    writes,
    setWrites,
    writeState,
    setWriteState,
    intent,
    setIntent,
    editing,
    setEditing,
    command,
    setCommand,
  }
  useEffect(() => {
    if (editing === undefined || route.view === 'keys') return
    navigate({ view: 'keys' })
    showToast(openEditMessage)
  }, [editing, route.view])
  const latestApp = useRef(app)
  latestApp.current = app
  useLayoutEffect(() => {
    const onKeyDown = (event: KeyboardEvent): void => handleShortcut(event, latestApp.current)
    addEventListener('keydown', onKeyDown)
    return () => removeEventListener('keydown', onKeyDown)
  }, [])
  useEffect(() => {
    const subject = route.key ?? (route.in || 'tsctl')
    document.title = `${escapeInvisible(subject)} · ${escapeInvisible(sessionInfo.name)}`
  }, [route.key, route.in, sessionInfo.name])
  const hasHealthBar = route.view === 'keys' && sessionInfo.kind === 'cluster'
  const hasTimeline = (route.view === 'keys' || route.view === 'space') && sessionInfo.revision > 0
  return (
    <AppContext.Provider value={app}>
      <Header />
      <div>
        <OutageNotice />
        {hasHealthBar && <HealthBar />}
      </div>
      <CurrentView />
      {hasTimeline ? <TimelineBar /> : <div />}
      <Footer isChanging={isChanging} />
      <div class={status === '' ? 'said' : 'said on'} role="status">
        {escapeInvisible(status)}
      </div>
    </AppContext.Provider>
  )
}

function CurrentView(): JSX.Element {
  const { route, editing, intent } = useApp()
  const [isTreeOpen, setTreeOpen] = useState(false)
  // Another view would unmount the editor and lose its text.
  switch (editing === undefined ? route.view : 'keys') {
    case 'space':
      return <SpaceView />
    case 'cluster':
      return <ClusterView />
    case 'access':
      return <AccessView />
    case 'keys':
  }
  const classNames = [
    'keys',
    (route.key ?? editing ?? intent) === undefined ? '' : 'has-key',
    isTreeOpen ? 'has-tree' : '',
    route.at === undefined ? '' : 'is-past',
  ]
  return (
    <main class={classNames.join(' ')}>
      <DirectoryTree />
      <ColumnResizer cssVariable="--tree-width" minWidth={140} maxWidth={480} />
      <ListPane isTreeOpen={isTreeOpen} onToggleTree={() => setTreeOpen(!isTreeOpen)} />
      <ColumnResizer cssVariable="--list-width" minWidth={300} maxWidth={1200} />
      <DetailPane />
    </main>
  )
}

/** Renders a draggable divider between two columns. */
function ColumnResizer({
  cssVariable,
  minWidth,
  maxWidth,
}: {
  cssVariable: string
  minWidth: number
  maxWidth: number
}): JSX.Element {
  const startDrag = (event: PointerEvent): void => {
    const handle = event.currentTarget as HTMLElement
    const columnLeft = handle.previousElementSibling?.getBoundingClientRect().left ?? 0
    handle.setPointerCapture(event.pointerId)
    handle.onpointermove = ({ clientX }) => {
      const width = Math.max(minWidth, Math.min(maxWidth, clientX - columnLeft))
      document.documentElement.style.setProperty(cssVariable, `${width}px`)
    }
    handle.onpointerup = () => {
      handle.onpointermove = null
    }
  }
  return <div class="edge" onPointerDown={startDrag} />
}

function Footer({ isChanging }: { isChanging: boolean }): JSX.Element {
  const { sessionInfo, route, rowList, showToast, command: changeCommand } = useApp()
  const matches = rowList.search && loadedRows(rowList.listing)
  const command =
    (isChanging ? changeCommand : undefined) ??
    equivalentCommand({ ...route, matches }, sessionInfo)
  const hints = isChanging
    ? [
        ['Ctrl Enter', 'write'],
        ['Esc', 'cancel'],
      ]
    : route.view !== 'keys'
      ? [
          ['Esc', 'back'],
          ['?', 'shortcuts'],
        ]
      : [
          ['/', 'find'],
          ['h', 'history'],
          ['x', 'deleted'],
          ['@', 'revision'],
          ['?', 'shortcuts'],
        ]
  return (
    <footer>
      <button
        type="button"
        class="same"
        title="Copy the equivalent command"
        onClick={() => void copyText(command).then(() => showToast('Copied the command'))}
      >
        <span class="dim">$</span> <code>{escapeInvisible(command)}</code> <Icon name="copy" />
      </button>
      <span class="grow" />
      <span class="hints">
        {hints.map(([key, description]) => (
          <span key={key}>
            <kbd>{key}</kbd> {description}
          </span>
        ))}
      </span>
    </footer>
  )
}

/** Renders the UI for the source (a cluster, file or backup) that the URL names. */
function Root(): JSX.Element {
  const [source, setSource] = useState(() => parseRoute(location.hash).of)
  useEffect(() => {
    const onPopState = (): void => setSource(parseRoute(location.hash).of)
    addEventListener('popstate', onPopState)
    return () => removeEventListener('popstate', onPopState)
  }, [])
  const openSource = useCallback((next: string | undefined): void => {
    history.pushState(null, '', formatRoute({ view: 'keys', in: '', of: next }))
    setSource(next)
  }, [])
  setRequestSource(source)
  return <SessionLoader key={source ?? ''} source={source} openSource={openSource} />
}

/** Shows a waiting or error page until the source responds, and then the UI. */
function SessionLoader({
  source,
  openSource,
}: {
  source: string | undefined
  openSource: AppState['openSource']
}): JSX.Element {
  const { result: sessionInfo, error, isSlow } = useQuery('start', { includeRows: true })
  if (sessionInfo !== undefined) return <App sessionInfo={sessionInfo} openSource={openSource} />
  if (error === undefined) {
    const sourceName = source === undefined ? 'the cluster' : escapeInvisible(source)
    return (
      <main class="blank dim">
        {isSlow && <p>Waiting for {sourceName}…</p>}
        {isSlow && <p>If it needs a password, type it in the terminal in which tsctl ui runs.</p>}
      </main>
    )
  }
  return <UnavailablePage source={source} error={error} openSource={openSource} />
}

const container = document.getElementById('app')
if (container !== null) render(<Root />, container)
