// This module renders the space view of the web UI: a breakdown of a member's database file, and
// below it the entries of a directory by size, as a treemap and as a list.

import type { JSX } from 'preact'
import { useEffect, useRef, useState } from 'preact/hooks'
import { formatNumber } from '../../../platform/plural.js'
import { shortenKeyAmong } from '../../output/tables/fitting.js'
import { humanSize } from '../../output/text/numbers.js'
import { escapeInvisible, splitKey } from '../model/format.js'
import type {
  DatabaseCopy,
  DatabaseFile,
  SpaceUsage as SpaceResult,
  Usage,
} from '../model/protocol.js'
import { callMethod } from './api-client.js'
import { Breadcrumbs, ErrorMessage, formatKeyCount } from './components.js'
import { useApp, useQuery } from './hooks.js'
import { layOutTreemap, type Rectangle } from './treemap.js'
import { useShortKeys } from './use-short-keys.js'

const totalBytes = ({ bytes, pastBytes = 0 }: Usage): number => bytes + pastBytes

export function SpaceView(): JSX.Element {
  const { route } = useApp()
  /**
   * The revision of the database copy that shows the size of old revisions, or undefined if none
   * was downloaded.
   */
  const [copyRevision, setCopyRevision] = useState<number>()
  const params = { prefix: route.in, at: route.at }
  const { result, error, isSlow } = useQuery('space', params, copyRevision)
  const { result: file } = useQuery('file', {}, copyRevision)
  if (error !== undefined) {
    return (
      <main>
        <ErrorMessage error={error} />
      </main>
    )
  }
  const hasOldRevisions = result?.total.pastBytes !== undefined
  return (
    <main class="space">
      {file !== undefined && result !== undefined && (
        <DatabaseFileBar file={file} keyBytes={result.total.bytes} />
      )}
      <div class="bar">
        <Breadcrumbs prefix={route.in} />
        <span class="grow" />
        {isSlow && <span class="late">Adding up the sizes…</span>}
        {file?.copy !== undefined && (
          <OldRevisionsButton copy={file.copy} onDownloaded={setCopyRevision} />
        )}
        {hasOldRevisions && (
          <span class="shares dim">
            <i />
            <i />
            <i /> share of old revisions
          </span>
        )}
        {result !== undefined && (
          <span class="dim">
            {humanSize(totalBytes(result.total))} in {formatKeyCount(result.total.keyCount)}
          </span>
        )}
      </div>
      {result !== undefined && <Treemap result={result} />}
      {result !== undefined && <UsageList result={result} />}
    </main>
  )
}

/**
 * Renders the button that downloads a copy of a member's database, which is needed to show the size
 * of old revisions. The copy can be large, so it is never downloaded automatically and the label
 * states its size.
 */
function OldRevisionsButton({
  copy: { memberName, role, size: bytes, revision },
  onDownloaded,
}: {
  copy: DatabaseCopy
  onDownloaded(revision: number): void
}): JSX.Element {
  const { showToast } = useApp()
  const [isDownloading, setDownloading] = useState(false)
  const download = (): void => {
    setDownloading(true)
    callMethod('oldRevisions', {})
      .then(
        (result) => onDownloaded(result.revision),
        (error: Error) => showToast(error.message),
      )
      .finally(() => setDownloading(false))
  }
  const article = role === 'leader' ? 'the' : 'a'
  const member = `${escapeInvisible(memberName)}, ${article} ${role}`
  const downloadText = `${humanSize(bytes)} from ${member}`
  const action = revision === undefined ? 'Measure old revisions' : 'Refresh'
  return (
    <>
      {revision !== undefined && <span class="dim">as of revision {revision}</span>}
      <button
        type="button"
        disabled={isDownloading}
        title="Downloads a member's database to measure the old revisions of each prefix"
        onClick={download}
      >
        {isDownloading ? `Reading ${downloadText}…` : `${action} (reads ${downloadText})`}
      </button>
    </>
  )
}

/**
 * Renders a bar that divides the database file into used and free space. The legend names the
 * operation that reclaims old revisions (compaction) and free pages (defrag).
 */
function DatabaseFileBar({
  file,
  keyBytes,
}: {
  file: DatabaseFile
  keyBytes: number
}): JSX.Element {
  const { route } = useApp()
  const { inUse, quota } = file
  const isRoot = route.in === ''
  const currentBytes = isRoot ? Math.min(keyBytes, inUse) : 0
  const segments = [
    ...(isRoot ? [['keys', currentBytes, 'Current data', ''] as const] : []),
    isRoot
      ? ([
          'old',
          inUse - currentBytes,
          'Old revisions and overhead',
          '(compaction frees the old revisions)',
        ] as const)
      : (['old', inUse, 'In use', ''] as const),
    ['free', file.size - inUse, 'Free pages', '(defrag releases them)'] as const,
    // Servers before etcd 3.6 do not report their quota, so the remaining capacity is omitted for
    // them.
    ...(quota === undefined
      ? []
      : [
          [
            'room',
            Math.max(0, quota - file.size),
            `Remaining of the ${humanSize(quota)} quota`,
            '',
          ] as const,
        ]),
  ]
  return (
    <section class="file" aria-label="The database file">
      <div class="whole" aria-hidden="true">
        {segments.map(([kind, bytes]) => (
          <i
            key={kind}
            class={kind}
            style={{ width: `${(100 * bytes) / (quota ?? file.size)}%` }}
          />
        ))}
      </div>
      <p class="legend">
        {segments.map(([kind, bytes, name, hint]) => (
          <span key={kind}>
            <i class={kind} /> {name}: {humanSize(bytes)} <span class="dim">{hint}</span>
          </span>
        ))}
      </p>
    </section>
  )
}

function useOpenEntry(): (name: string) => void {
  const { navigate } = useApp()
  return (name) => {
    if (name.endsWith('/')) navigate({ in: name }, true)
    else navigate({ view: 'keys', in: splitKey(name)[0], key: name }, true)
  }
}

const layOutEntries = (entries: readonly Usage[], bounds: Pick<Rectangle, 'width' | 'height'>) =>
  layOutTreemap(
    entries.toSorted((a, b) => totalBytes(b) - totalBytes(a)),
    totalBytes,
    bounds,
  )

/** The width of a character in a tile's label, and of the padding around the label. */
const tileCharacterPx = 7.3
const tilePaddingPx = 12

/** Returns the last path segment of `usage`, shortened so that it differs from its siblings. */
function tileLabel(usage: Usage, siblings: readonly Usage[], widthPx: number): string {
  const nameOf = ({ name }: Usage): string => escapeInvisible(splitKey(name)[1].replace(/\/$/, ''))
  const columns = Math.floor((widthPx - tilePaddingPx) / tileCharacterPx)
  return shortenKeyAmong(nameOf(usage), siblings.map(nameOf), columns)
}

function Treemap({ result: { entries, rest } }: { result: SpaceResult }): JSX.Element {
  const container = useRef<HTMLDivElement>(null)
  const [bounds, setBounds] = useState({ width: 0, height: 0 })
  const openEntry = useOpenEntry()
  useEffect(() => {
    const element = container.current
    if (element === null) return undefined
    const measure = (): void =>
      setBounds({ width: element.clientWidth, height: element.clientHeight })
    const observer = new ResizeObserver(measure)
    observer.observe(element)
    return () => observer.disconnect()
  }, [])
  const renderTile = (
    usage: Usage,
    siblings: readonly Usage[],
    { x, y, width, height }: DOMRectInit,
  ): JSX.Element => {
    const [w, h] = [Math.max(1, (width ?? 1) - 1), Math.max(1, (height ?? 1) - 1)]
    const isInner = siblings !== entries
    const children = !isInner && w > 90 && h > 60 ? (usage.children ?? []) : []
    const oldRevisionTint = Math.min(
      40,
      (60 * (usage.pastBytes ?? 0)) / Math.max(1, totalBytes(usage)),
    )
    const tileStyle = { left: `${x}px`, top: `${y}px`, width: `${w}px`, height: `${h}px` }
    if (usage.name === '') {
      return (
        <div class="area rest" key="" style={tileStyle}>
          {w > 110 && h > 18 && `${humanSize(totalBytes(usage))} in smaller entries`}
        </div>
      )
    }
    const label = w > 38 && h > 18 ? tileLabel(usage, siblings, w) : ''
    const size = humanSize(totalBytes(usage))
    const fitsSize = `${label} ${size}`.length * tileCharacterPx + tilePaddingPx <= w
    return (
      <div class="area" key={usage.name} style={{ ...tileStyle, '--old': `${oldRevisionTint}%` }}>
        <button
          type="button"
          tabIndex={isInner ? -1 : 0}
          title={tileTooltip(usage)}
          onClick={() => openEntry(usage.name)}
        >
          {label !== '' && <b class="mono">{label}</b>}
          {label !== '' && fitsSize && <span> {size}</span>}
        </button>
        {children.length > 0 && (
          <div class="inner">
            {layOutEntries(children, { width: w - 6, height: h - 24 }).map(([child, rect]) =>
              renderTile(child, children, rect),
            )}
          </div>
        )}
      </div>
    )
  }
  return (
    <div class="areas" ref={container}>
      {layOutEntries([...entries, rest], bounds).map(([usage, rect]) =>
        renderTile(usage, entries, rect),
      )}
    </div>
  )
}

function tileTooltip({ name, bytes, keyCount, pastBytes }: Usage): string {
  const oldRevisionsText = pastBytes ? `\n${humanSize(pastBytes)} in old revisions` : ''
  const sizeText = `${humanSize(bytes)} in ${formatKeyCount(keyCount)}`
  return `${escapeInvisible(name)}\n${sizeText}${oldRevisionsText}`
}

function UsageList({ result: { entries, rest } }: { result: SpaceResult }): JSX.Element {
  const { route } = useApp()
  const openEntry = useOpenEntry()
  const shorten = useShortKeys('.usage .mono')
  const labels = shorten(entries.map(({ name }) => name.slice(route.in.length)))
  const largest = Math.max(1, ...entries.map(totalBytes))
  const hasOldRevisions = entries.some(({ pastBytes }) => pastBytes !== undefined)
  return (
    <div class={hasOldRevisions ? 'usage with-past' : 'usage'}>
      <div class="heads">
        <span>Name</span>
        <span class="figure">Keys</span>
        {hasOldRevisions && <span class="figure">Old</span>}
        <span class="figure">Size</span>
      </div>
      {entries.map((usage, index) => (
        <button type="button" class="name" key={usage.name} onClick={() => openEntry(usage.name)}>
          <i style={{ width: `${(100 * totalBytes(usage)) / largest}%` }} />
          <span class="mono">{labels[index]}</span>
          <span class="figure dim">{formatNumber(usage.keyCount)}</span>
          {hasOldRevisions && (
            <span class="figure dim">{usage.pastBytes ? humanSize(usage.pastBytes) : ''}</span>
          )}
          <span class="figure">{humanSize(usage.bytes)}</span>
        </button>
      ))}
      {rest.keyCount > 0 && (
        <p class="dim">and {formatKeyCount(rest.keyCount)} in smaller entries</p>
      )}
    </div>
  )
}
