// This module renders the tree of directories (key prefixes) on the left of the web UI. A
// directory's children are loaded when it is expanded. Its key count, or its number of changes
// since a past revision, is loaded afterwards and does not delay the tree.

import type { JSX } from 'preact'
import { useEffect, useState } from 'preact/hooks'
import { formatNumber } from '../../../platform/plural.js'
import { escapeInvisible } from '../model/format.js'
import { toggleKey } from '../model/history/deleted-view.js'
import type { ChangeCounts, DirectoryEntry } from '../model/protocol.js'
import { Icon, runKeyAction } from './components.js'
import { useApp, useOpenKey } from './hooks.js'
import { useQuery } from './use-query.js'

export function DirectoryTree(): JSX.Element {
  const { sessionInfo, route, navigate } = useApp()
  const [expanded, setExpanded] = useState<ReadonlySet<string>>(
    () => new Set(ancestorDirectories(route.in)),
  )
  useEffect(() => {
    setExpanded((previous) => new Set([...previous, ...ancestorDirectories(route.in)]))
  }, [route.in])
  const root = route.in.startsWith(sessionInfo.prefix) ? sessionInfo.prefix : ''
  const select = (prefix: string): void => {
    setExpanded((previous) => new Set([...previous, prefix]))
    navigate({ view: 'keys', in: prefix, key: undefined, find: undefined }, true)
  }
  const toggle = (prefix: string): void => setExpanded(toggleKey([...expanded], prefix))
  return (
    <div
      class="levels"
      role="tree"
      aria-label="Prefixes"
      onKeyDown={(event) => handleTreeKey(event, toggle)}
    >
      {(sessionInfo.readablePaths ?? [{ path: root, isDirectory: true }]).map(
        ({ path, isDirectory }) => (
          <div key={path} role="none">
            <RootNode path={path} isDirectory={isDirectory} onSelect={select} />
            {isDirectory && (
              <Branch
                prefix={path}
                depth={0}
                expanded={expanded}
                onSelect={select}
                onToggle={toggle}
              />
            )}
          </div>
        ),
      )}
    </div>
  )
}

/** The roots of a restricted user's tree can also be single keys. */
function RootNode({
  path,
  isDirectory,
  onSelect,
}: DirectoryEntry & Pick<BranchProps, 'onSelect'>): JSX.Element {
  const openKey = useOpenKey()
  const { at } = useApp().route
  // While a past revision is shown, the root has no badge. Each directory shows its own change
  // counts, and a total would need another scan of all keys.
  const renderCount = useCountBadges(at === undefined && isDirectory ? [path] : undefined)
  const name = path === '' ? 'All keys' : path
  return (
    <TreeNode
      path={path}
      name={name}
      depth={0}
      badge={isDirectory && renderCount(path)}
      onSelect={isDirectory ? onSelect : openKey}
    />
  )
}

interface BranchProps {
  prefix: string
  depth: number
  expanded: ReadonlySet<string>
  onSelect(prefix: string): void
  onToggle(prefix: string): void
}

function Branch({ prefix, depth, expanded, onSelect, onToggle }: BranchProps): JSX.Element | null {
  const { route, isReady } = useApp()
  const params = isReady ? { prefix, at: route.at } : undefined
  const result = useQuery('levels', params).last?.result
  const renderCount = useCountBadges(result?.names)
  if (result === undefined) return null
  return (
    <>
      {result.names.map((path) => (
        <div key={path} role="none">
          <TreeNode
            path={path}
            name={path.slice(prefix.length).replace(/(.)\/$/, '$1')}
            depth={depth}
            badge={renderCount(path)}
            isOpen={expanded.has(path)}
            onSelect={onSelect}
            onToggle={onToggle}
          />
          {expanded.has(path) && (
            <Branch
              prefix={path}
              depth={depth + 1}
              expanded={expanded}
              onSelect={onSelect}
              onToggle={onToggle}
            />
          )}
        </div>
      ))}
      {result.isTruncated && (
        <p class="dim more">
          {result.names.length === 0
            ? 'Too many keys to list'
            : 'There may be more; press / to search'}
        </p>
      )}
    </>
  )
}

interface TreeNodeProps {
  path: string
  name: string
  depth: number
  badge: JSX.Element | false
  isOpen?: boolean
  onSelect(prefix: string): void
  onToggle?: (prefix: string) => void
}

function TreeNode({
  path,
  name,
  depth,
  badge,
  isOpen,
  onSelect,
  onToggle,
}: TreeNodeProps): JSX.Element {
  const { sessionInfo, route } = useApp()
  const isSelected = route.in === path
  const isProtected = sessionInfo.protected.some(
    (protectedPrefix) => path !== '' && path.startsWith(protectedPrefix),
  )
  return (
    // biome-ignore lint/a11y/useKeyWithClickEvents: the tree handles keyboard events.
    <div
      class="level"
      role="treeitem"
      tabIndex={isSelected ? 0 : -1}
      aria-level={depth + 1}
      aria-selected={isSelected}
      aria-expanded={isOpen}
      data-path={path}
      title={escapeInvisible(path)}
      style={{ '--depth': String(depth) }}
      onClick={() => onSelect(path)}
    >
      {onToggle !== undefined && (
        // biome-ignore lint/a11y/useKeyWithClickEvents: the tree handles keyboard events.
        // biome-ignore lint/a11y/noStaticElementInteractions: its tree item is interactive.
        <span
          class="dim"
          onClick={(event) => {
            event.stopPropagation()
            onToggle(path)
          }}
        >
          <Icon name={isOpen ? 'open' : 'closed'} />
        </span>
      )}
      <span class="name">{escapeInvisible(name)}</span>
      {isProtected && <Icon name="lock" />}
      {badge}
    </div>
  )
}

/**
 * Loads the key counts of all `prefixes` in one request or, while a past revision is shown, their
 * counts of changes since then. Returns a function that renders the badge of one of them.
 */
function useCountBadges(prefixes: string[] = []): (prefix: string) => JSX.Element {
  const { route, isReady } = useApp()
  const { at } = route
  const isWanted = isReady && prefixes.length > 0
  const counts = useQuery('counts', isWanted && !at ? { prefixes, at } : undefined).last
  const marks = useQuery('marks', isWanted && at ? { prefixes, at } : undefined).last
  return (prefix) => {
    // The result may be for an earlier list of prefixes.
    const index = (at === undefined ? counts : marks)?.params.prefixes.indexOf(prefix) ?? -1
    if (at !== undefined) {
      const changeCounts = marks?.result.marks[index]
      return <span class="marks">{changeCounts && <ChangeCountBadges marks={changeCounts} />}</span>
    }
    const count = counts?.result.counts[index]
    return <span class="count dim">{count === undefined ? '…' : formatNumber(count)}</span>
  }
}

const ChangeCountBadges = ({ marks }: { marks: ChangeCounts }): JSX.Element => (
  <>
    {marks.changed > 0 && <span class="changed">~{formatNumber(marks.changed)}</span>}
    {marks.added > 0 && <span class="added">+{formatNumber(marks.added)}</span>}
    {marks.deleted > 0 && <span class="deleted">−{formatNumber(marks.deleted)}</span>}
  </>
)

function ancestorDirectories(prefix: string): string[] {
  const directories: string[] = []
  for (
    let slashIndex = prefix.indexOf('/', 1);
    slashIndex > 0;
    slashIndex = prefix.indexOf('/', slashIndex + 1)
  ) {
    directories.push(prefix.slice(0, slashIndex + 1))
  }
  return directories.slice(0, -1)
}

/**
 * Implements the usual tree navigation: Up and Down move, Right expands, and Left collapses or
 * moves to the parent.
 */
function handleTreeKey(event: KeyboardEvent, toggle: (prefix: string) => void): void {
  const tree = event.currentTarget as HTMLElement
  const items = [...tree.querySelectorAll<HTMLElement>('[role=treeitem]')]
  const index = items.indexOf(event.target as HTMLElement)
  const item = items[index]
  if (item === undefined) return
  const { path = '' } = item.dataset
  const isOpen = item.ariaExpanded
  const depth = Number(item.ariaLevel)
  runKeyAction(event, {
    ArrowDown: () => items[index + 1]?.focus(),
    ArrowUp: () => items[index - 1]?.focus(),
    Home: () => items[0]?.focus(),
    End: () => items.at(-1)?.focus(),
    Enter: () => item.click(),
    ' ': () => item.click(),
    ArrowRight: () => (isOpen === 'false' ? toggle(path) : items[index + 1]?.focus()),
    ArrowLeft() {
      if (isOpen === 'true') return toggle(path)
      items
        .slice(0, index)
        .findLast((candidate) => Number(candidate.ariaLevel) < depth)
        ?.focus()
    },
  })
}
