// levels.tsx: the tree of names on the left. A level is asked for when it is opened; how many keys
// it has, or what has changed there since a moment, comes later and holds nothing up.
import type { JSX } from 'preact'
import { useEffect, useRef, useState } from 'preact/hooks'
import type { Marks } from '../model/protocol.js'
import { number, visible } from '../model/shown.js'
import { Icon } from './parts.js'
import { useAnswer, useScreen } from './use.js'

export function Levels(): JSX.Element {
  const { start, address, go } = useScreen()
  const [open, setOpen] = useState<ReadonlySet<string>>(() => new Set(levelsAbove(address.in)))
  useEffect(() => {
    setOpen((known) => new Set([...known, ...levelsAbove(address.in)]))
  }, [address.in])
  const root = start.prefix === '' || address.in === '' ? '' : start.prefix
  const choose = (prefix: string): void => {
    setOpen((known) => new Set([...known, prefix]))
    go({ view: 'keys', in: prefix, key: undefined, find: undefined }, true)
  }
  const turn = (prefix: string): void => {
    const next = new Set(open)
    if (!next.delete(prefix)) next.add(prefix)
    setOpen(next)
  }
  return (
    <div class="levels" role="tree" aria-label="Levels" onKeyDown={(event) => onKey(event, turn)}>
      <Root path={root} onChoose={choose} />
      <Branch prefix={root} depth={0} open={open} onChoose={choose} onTurn={turn} />
    </div>
  )
}

function Root({ path, onChoose }: { path: string; onChoose(prefix: string): void }): JSX.Element {
  const { at } = useScreen().address
  // What has changed is told for each level. All of them together would be one more look at all.
  const figures = useFigures(at === undefined ? [path] : undefined)
  const name = path === '' ? 'All keys' : path
  return <Name path={path} name={name} depth={0} figure={figures(0)} onChoose={onChoose} />
}

interface BranchParts {
  prefix: string
  depth: number
  open: ReadonlySet<string>
  onChoose(prefix: string): void
  onTurn(prefix: string): void
}

function Branch({ prefix, depth, open, onChoose, onTurn }: BranchParts): JSX.Element | null {
  const { address, news, isReady } = useScreen()
  const asked = isReady ? { prefix, at: address.at } : undefined
  // A new name is rare: the whole level is asked for again only when a list has to be, too.
  const { answer } = useAnswer('levels', asked, news?.rows === undefined && news?.revision)
  const figures = useFigures(answer?.names)
  if (answer === undefined) return null
  return (
    <>
      {answer.names.map((path, at) => (
        <div key={path} role="none">
          <Name
            path={path}
            name={path.slice(prefix.length).replace(/(.)\/$/, '$1')}
            depth={depth}
            figure={figures(at)}
            isOpen={open.has(path)}
            onChoose={onChoose}
            onTurn={onTurn}
          />
          {open.has(path) && (
            <Branch prefix={path} depth={depth + 1} {...{ open, onChoose, onTurn }} />
          )}
        </div>
      ))}
      {answer.isCut && (
        <p class="dim more">
          {answer.names.length === 0 ? 'Very many keys' : 'There may be more: find them with /'}
        </p>
      )}
    </>
  )
}

interface NameParts {
  path: string
  name: string
  depth: number
  figure: JSX.Element
  isOpen?: boolean
  onChoose(prefix: string): void
  onTurn?: (prefix: string) => void
}

function Name({ path, name, depth, figure, isOpen, onChoose, onTurn }: NameParts): JSX.Element {
  const { start, address } = useScreen()
  const isChosen = address.in === path
  const isLocked = start.protected.some((one) => path !== '' && path.startsWith(one))
  return (
    // biome-ignore lint/a11y/useKeyWithClickEvents: the tree has the keys.
    <div
      class="level"
      role="treeitem"
      tabIndex={isChosen ? 0 : -1}
      aria-level={depth + 1}
      aria-selected={isChosen}
      aria-expanded={isOpen}
      data-path={path}
      title={visible(path)}
      style={{ '--depth': String(depth) }}
      onClick={() => onChoose(path)}
    >
      {onTurn !== undefined && (
        // biome-ignore lint/a11y/useKeyWithClickEvents: the tree has the keys.
        // biome-ignore lint/a11y/noStaticElementInteractions: so has the item that it stands in.
        <span
          class="turn"
          onClick={(event) => {
            event.stopPropagation()
            onTurn(path)
          }}
        >
          <Icon name={isOpen ? 'open' : 'closed'} />
        </span>
      )}
      <span class="name">{visible(name)}</span>
      {isLocked && <Icon name="lock" />}
      {figure}
    </div>
  )
}

/** More keys take a while to count: not after every write. */
const countedMax = 20_000

/** How many keys there are below each name, or have changed: one question for all of them. */
function useFigures(prefixes: string[] | undefined): (index: number) => JSX.Element {
  const { address, revision, isReady, writes } = useScreen()
  const { at } = address
  const most = useRef(0)
  const version = Math.floor(revision / (most.current > countedMax ? 100 : 1))
  const asked = isReady && prefixes && prefixes.length > 0 ? prefixes : undefined
  const counts = useAnswer('counts', at ? undefined : asked && { prefixes: asked, at }, version)
  most.current = Math.max(0, ...(counts.answer?.counts ?? []))
  // That compares all keys: only after what was changed from here.
  const compared = at && asked ? { prefixes: asked, at } : undefined
  const marks = useAnswer('marks', compared, writes.length)
  return (index) => {
    if (at !== undefined) {
      const changed = marks.answer?.marks[index]
      return <span class="marks">{changed && <Changes marks={changed} />}</span>
    }
    const count = counts.answer?.counts[index]
    return <span class="count">{count === undefined ? '…' : number(count)}</span>
  }
}

const Changes = ({ marks }: { marks: Marks }): JSX.Element => (
  <>
    {marks.changed > 0 && <span class="changed">~{number(marks.changed)}</span>}
    {marks.added > 0 && <span class="added">+{number(marks.added)}</span>}
    {marks.deleted > 0 && <span class="deleted">−{number(marks.deleted)}</span>}
  </>
)

function levelsAbove(prefix: string): string[] {
  const found: string[] = []
  for (let at = prefix.indexOf('/', 1); at > 0; at = prefix.indexOf('/', at + 1)) {
    found.push(prefix.slice(0, at + 1))
  }
  return found.slice(0, -1)
}

/** As in every tree: up and down, right opens, left closes or goes to the level above. */
function onKey(event: KeyboardEvent, turn: (prefix: string) => void): void {
  const tree = event.currentTarget as HTMLElement
  const items = [...tree.querySelectorAll<HTMLElement>('[role=treeitem]')]
  const at = items.indexOf(event.target as HTMLElement)
  const item = items[at]
  if (item === undefined) return
  const { path = '' } = item.dataset
  const isOpen = item.ariaExpanded
  const depth = Number(item.ariaLevel)
  const actions: Record<string, () => void> = {
    ArrowDown: () => items[at + 1]?.focus(),
    ArrowUp: () => items[at - 1]?.focus(),
    Home: () => items[0]?.focus(),
    End: () => items.at(-1)?.focus(),
    Enter: () => item.click(),
    ' ': () => item.click(),
    ArrowRight: () => (isOpen === 'false' ? turn(path) : items[at + 1]?.focus()),
    ArrowLeft() {
      if (isOpen === 'true') return turn(path)
      items
        .slice(0, at)
        .findLast((one) => Number(one.ariaLevel) < depth)
        ?.focus()
    },
  }
  const action = Object.hasOwn(actions, event.key) ? actions[event.key] : undefined
  if (action === undefined) return
  event.preventDefault()
  event.stopPropagation()
  action()
}
