// main.tsx: the page of `tsctl ui`: the head, the ruler of moments, one of four views, and below
// them the command that shows the same.
import './begin.js'
import { type JSX, render } from 'preact'
import { useCallback, useEffect, useLayoutEffect, useMemo, useRef, useState } from 'preact/hooks'
import type { Intent, News, Start, Timeline, Written } from '../model/protocol.js'
import { addReading } from '../model/readings.js'
import { sameCommand } from '../model/same-command.js'
import { counted, visible } from '../model/shown.js'
import { Access } from './access.js'
import { type Address, addressText, parseAddress } from './address.js'
import { askAbout, askOn, pauseMs } from './ask.js'
import { Cluster } from './cluster.js'
import { Detail } from './detail.js'
import { Head } from './head.js'
import { keyActions } from './keyboard.js'
import { Levels } from './levels.js'
import { List } from './list.js'
import { NoAnswer } from './no-answer.js'
import { copyText, Icon, toRows } from './parts.js'
import { Ruler } from './ruler.js'
import { Space } from './space.js'
import { type Screen, ScreenContext, useAnswer, useScreen } from './use.js'
import { useListing } from './use-listing.js'

/** The part behind the #: what is looked at. A step can be taken back with the browser's button. */
function useAddress(start: Start): [Address, Screen['go']] {
  const read = useCallback((): Address => {
    const address = parseAddress(location.hash)
    const isNamed = /[#&?](in|key|at|find)=|#(?!keys)./.test(location.hash)
    if (isNamed) return address
    const { prefix, key, at } = start
    return { ...address, in: prefix, key, at }
  }, [start])
  const [address, setAddress] = useState(read)
  const current = useRef(address)
  current.current = address
  useEffect(() => {
    const follow = (): void => setAddress(read())
    addEventListener('popstate', follow)
    return () => removeEventListener('popstate', follow)
  }, [read])
  const go = useCallback((changes: Partial<Address>, isStep = false): void => {
    const asked = { ...current.current, ...changes }
    // Now is compared with nothing.
    const next = asked.at === undefined ? { ...asked, isOnlyChanged: undefined } : asked
    const text = addressText(next)
    if (text === addressText(current.current)) return
    current.current = next
    history[isStep ? 'pushState' : 'replaceState'](null, '', text)
    setAddress(next)
  }, [])
  return [address, go]
}

/** What others change, for as long as the page is open; after a break everything is read anew. */
function useNews(start: Start): [revision: number, news: News | undefined] {
  const [news, setNews] = useState<News>()
  useEffect(() => {
    const gone = new AbortController()
    const listen = async (): Promise<void> => {
      while (!gone.signal.aborted) {
        let isFirst = true
        try {
          for await (const one of askOn('live', {}, gone.signal)) {
            // Behind a break nobody knows what has changed.
            const isMissing = isFirst && one.revision > start.revision
            setNews(isMissing ? { ...one, rows: undefined } : one)
            isFirst = false
          }
        } catch {
          // The questions of the page say what is wrong; here it is tried again.
        }
        await new Promise((resolve) => setTimeout(resolve, pauseMs))
      }
    }
    if (start.kind === 'cluster') void listen()
    return () => gone.abort()
  }, [start])
  return [Math.max(start.revision, news?.revision ?? 0), news]
}

/** Read anew from time to time; until then the page adds what it hears itself. */
function useTimeline(revision: number, isReady: boolean): Timeline | undefined {
  const { answer } = useAnswer('timeline', isReady ? {} : undefined, Math.floor(revision / 1000))
  const heard = useRef<{ revision: number; time: number }[]>([])
  useMemo(() => heard.current.push({ revision, time: Date.now() }), [revision])
  return useMemo(() => {
    if (answer === undefined) return undefined
    const readings = answer.readings.map((one) => ({ ...one }))
    for (const one of heard.current) addReading(readings, one.revision, one.time)
    return { ...answer, readings, newest: Math.max(answer.newest, revision) }
  }, [answer, revision])
}

const lookMs = 5000

/** Again and again: a member that dies brings no news. */
function useCluster(start: Start, isReady: boolean): Screen['cluster'] {
  const [look, setLook] = useState(0)
  useEffect(() => {
    const timer = setInterval(() => setLook((count) => count + 1), lookMs)
    return () => clearInterval(timer)
  }, [])
  return useAnswer('cluster', start.kind === 'cluster' && isReady ? {} : undefined, look)
}

/** Whoever moves through a list has no time for the past of each key. */
const historyRestMs = 150

function useHistory(
  key: string | undefined,
  { revision, news }: Pick<Screen, 'revision' | 'news'>,
): Screen['history'] {
  const isNews = news?.rows === undefined || news.rows.some((row) => row.key === key)
  const version = useRef(revision)
  if (isNews) version.current = revision
  return useAnswer(
    'history',
    key === undefined ? undefined : { key },
    version.current,
    historyRestMs,
  )
}

const sayMs = 3000

interface PageParts {
  start: Start
  goTo: Screen['goTo']
}

function Page({ start, goTo }: PageParts): JSX.Element {
  const [address, go] = useAddress(start)
  const [revision, news] = useNews(start)
  const listed = useListing(address, news, start)
  const [isReady, setReady] = useState(false)
  // Behind the first picture with rows, which other answers would hold up.
  const isShown = listed.isHere || listed.error !== undefined
  useEffect(() => setReady((known) => known || isShown), [isShown])
  const timeline = useTimeline(revision, isReady)
  const history = useHistory(address.key, { revision, news })
  const cluster = useCluster(start, isReady || address.view !== 'keys')
  const [said, say] = useState('')
  const [intent, intend] = useState<Intent>()
  const [editing, edit] = useState<Screen['editing']>()
  const [command, showCommand] = useState<string>()
  const [writes, setWrites] = useState<readonly Written[]>(start.writes)
  useEffect(() => {
    if (said === '') return undefined
    const timer = setTimeout(() => say(''), sayMs)
    return () => clearTimeout(timer)
  }, [said])
  const wrote = useCallback((written: Written): void => {
    setWrites((known) => [written, ...known])
    intend(undefined)
    edit(undefined)
    say(writtenText(written))
    // Focus always has a place.
    requestAnimationFrame(() => {
      if (document.activeElement === document.body) toRows()
    })
  }, [])
  const screen: Screen = {
    ...{ start, address, go, goTo, revision, timeline, listed, isReady, history, cluster },
    ...{ news, say, writes, wrote },
    ...{ intent, intend, editing, edit, command, showCommand },
  }
  const latest = useRef(screen)
  latest.current = screen
  useLayoutEffect(() => {
    const onKeyDown = (event: KeyboardEvent): void => keyActions(event, latest.current)
    addEventListener('keydown', onKeyDown)
    return () => removeEventListener('keydown', onKeyDown)
  }, [])
  useEffect(() => {
    document.title = `${visible(address.key ?? (address.in || 'tsctl'))} · ${visible(start.name)}`
  }, [address.key, address.in, start.name])
  const hasRuler = (address.view === 'keys' || address.view === 'space') && start.revision > 0
  return (
    <ScreenContext.Provider value={screen}>
      <Head />
      {hasRuler ? <Ruler /> : <div />}
      <View />
      <Foot />
      <div class={said === '' ? 'said' : 'said on'} role="status">
        {visible(said)}
      </div>
    </ScreenContext.Provider>
  )
}

function writtenText({ written, deleted, left }: Written): string {
  const done = written + deleted
  const stayed =
    left.length === 0 ? '' : `; ${counted(left.length, 'key')} changed meanwhile and left`
  return `${counted(done, 'key')} ${written === 0 ? 'deleted' : 'written'}${stayed}. u undoes it`
}

function View(): JSX.Element {
  const { address } = useScreen()
  const [isTreeOpen, setTreeOpen] = useState(false)
  switch (address.view) {
    case 'space':
      return <Space />
    case 'cluster':
      return <Cluster />
    case 'access':
      return <Access />
    case 'keys':
  }
  const kind = ['keys', address.key === undefined ? '' : 'has-key', isTreeOpen ? 'has-tree' : '']
  return (
    <main class={kind.join(' ')}>
      <Levels />
      <Edge side="--tree-width" least={140} most={480} />
      <List isTreeOpen={isTreeOpen} onTree={() => setTreeOpen(!isTreeOpen)} />
      <Edge side="--list-width" least={300} most={1200} />
      <Detail />
    </main>
  )
}

/** Between two columns; it can be dragged. */
function Edge({ side, least, most }: { side: string; least: number; most: number }): JSX.Element {
  const drag = (event: PointerEvent): void => {
    const edge = event.currentTarget as HTMLElement
    const from = edge.previousElementSibling?.getBoundingClientRect().left ?? 0
    edge.setPointerCapture(event.pointerId)
    edge.onpointermove = ({ clientX }) => {
      const width = Math.max(least, Math.min(most, clientX - from))
      document.documentElement.style.setProperty(side, `${width}px`)
    }
    edge.onpointerup = () => {
      edge.onpointermove = null
    }
  }
  return <div class="edge" onPointerDown={drag} />
}

function Foot(): JSX.Element {
  const { start, address, say, intent, editing, command: ofChange } = useScreen()
  const isChanging = intent !== undefined || editing !== undefined
  const command = (isChanging ? ofChange : undefined) ?? sameCommand(address, start)
  const hints = isChanging
    ? [
        ['Ctrl Enter', 'write'],
        ['Esc', 'leave'],
      ]
    : address.view !== 'keys'
      ? [
          ['Esc', 'back'],
          ['?', 'keys'],
        ]
      : [
          ['/', 'find'],
          ['h', 'history'],
          ['@', 'moment'],
          ['?', 'keys'],
        ]
  return (
    <footer>
      <button
        type="button"
        class="same"
        title="Copy the command that shows the same"
        onClick={() => void copyText(command).then(() => say('Copied the command'))}
      >
        <span class="dim">$</span> <code>{visible(command)}</code> <Icon name="copy" />
      </button>
      <span class="grow" />
      <span class="hints">
        {hints.map(([key, what]) => (
          <span key={key}>
            <kbd>{key}</kbd> {what}
          </span>
        ))}
      </span>
    </footer>
  )
}

/** What the page is about, as the address says. */
function Source(): JSX.Element {
  const [source, setSource] = useState(() => parseAddress(location.hash).of)
  useEffect(() => {
    const follow = (): void => setSource(parseAddress(location.hash).of)
    addEventListener('popstate', follow)
    return () => removeEventListener('popstate', follow)
  }, [])
  const goTo = useCallback((next: string | undefined): void => {
    history.pushState(null, '', addressText({ view: 'keys', in: '', of: next }))
    setSource(next)
  }, [])
  askAbout(source)
  return <Beginning key={source ?? ''} source={source} goTo={goTo} />
}

/** Until the source answers. */
function Beginning({
  source,
  goTo,
}: {
  source: string | undefined
  goTo: Screen['goTo']
}): JSX.Element {
  const { answer: start, error, isLate } = useAnswer('start', { hasRows: true })
  // What it was about at first stays; what changes comes by itself.
  const first = useRef(start)
  first.current ??= start
  if (first.current !== undefined) return <Page start={first.current} goTo={goTo} />
  if (error === undefined) {
    const waiting = `Waiting for ${source === undefined ? 'the cluster' : visible(source)}…`
    return <main class="blank">{isLate && <p class="dim">{waiting}</p>}</main>
  }
  return <NoAnswer source={source} error={error} goTo={goTo} />
}

const place = document.getElementById('app')
if (place !== null) render(<Source />, place)
