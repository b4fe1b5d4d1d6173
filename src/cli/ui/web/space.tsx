// This module renders the space view of the web UI: a breakdown of a member's database file, and
// below it the entries of a directory by size, as a treemap and as a list.

import type { JSX } from 'preact'
import { useRef, useState } from 'preact/hooks'
import { formatCount, formatNumber } from '../../../platform/plural.js'
import { shortenKeyAmong } from '../../output/tables/fitting.js'
import { humanSize } from '../../output/text/numbers.js'
import { divideDatabaseFile, type FilePart, formatUsage } from '../model/cluster/space-summary.js'
import { escapeInvisible } from '../model/format.js'
import type { DatabaseCopy, SpaceUsage as SpaceResult, Usage } from '../model/protocol.js'
import { callMethod } from './api-client.js'
import { Breadcrumbs, ErrorMessage } from './components.js'
import { useApp, useOpenKey, useSize } from './hooks.js'
import { layOutTreemap, type Rectangle } from './treemap.js'
import { useQuery } from './use-query.js'
import { useShortKeys } from './use-short-keys.js'

const totalBytes = ({ bytes, pastBytes = 0 }: Usage): number => bytes + pastBytes

/** The view is measured again only on request, because that reads every value below the prefix. */
export function SpaceView(): JSX.Element {
  const { route, sessionInfo, usesCopy } = useApp()
  const params = { prefix: route.in, at: route.at }
  const query = useQuery('space', { ...params, usesCopy })
  const usage = query.result
  // The file is read again with each measurement, because the bar subtracts one from the other.
  const fileQuery = useQuery('file', {}, { version: usage })
  const file = fileQuery.result
  return (
    <main class="space">
      {file !== undefined && usage !== undefined && (
        <DatabaseFileBar parts={divideDatabaseFile(file, { ...params, ...usage })} />
      )}
      {fileQuery.error !== undefined && usage !== undefined && (
        <p class="file dim wrap">
          The size of the database file is unknown: {escapeInvisible(fileQuery.error.message)}
        </p>
      )}
      <div class="bar">
        <Breadcrumbs prefix={route.in} />
        <span class="grow" />
        {query.isSlow && <span class="late">Adding up the sizes…</span>}
        {usage?.total.pastBytes !== undefined && (
          <span class="shares dim">
            <i />
            <i />
            <i /> share of old revisions
          </span>
        )}
        {usage !== undefined && (
          <span class="dim">
            {formatUsage(usage.total)}
            {usage.revision > 0 && `, as of revision ${usage.revision}`}
          </span>
        )}
        {sessionInfo.kind === 'cluster' && route.at === undefined && (
          <MeasureButtons
            copy={file?.copy}
            isFromCopy={query.last?.result.isFromCopy ?? false}
            refresh={query.reload}
          />
        )}
      </div>
      {query.error !== undefined && <ErrorMessage error={query.error} />}
      {usage !== undefined && <Treemap result={usage} />}
      {usage !== undefined && <UsageList result={usage} />}
    </main>
  )
}

/**
 * Renders the buttons that measure the latest state, or a copy of a member's database, which is
 * needed to show the size of old revisions. The copy can be large, so it is never downloaded
 * automatically and the label states its size.
 */
function MeasureButtons({
  copy,
  isFromCopy,
  refresh,
}: {
  copy: DatabaseCopy | undefined
  isFromCopy: boolean
  refresh(): void
}): JSX.Element {
  const { showToast, setUsesCopy } = useApp()
  const [isDownloading, setDownloading] = useState(false)
  const callAndRefresh = (method: 'oldRevisions' | 'discardCopy'): void => {
    setDownloading(method === 'oldRevisions')
    callMethod(method, {})
      .catch((error: Error) => showToast(error.message))
      .finally(() => {
        setDownloading(false)
        setUsesCopy(method === 'oldRevisions')
        refresh()
      })
  }
  const action = isFromCopy ? 'Measure again' : 'Measure old revisions'
  return (
    <>
      <button
        type="button"
        disabled={isDownloading}
        onClick={isFromCopy ? () => callAndRefresh('discardCopy') : refresh}
      >
        {isFromCopy ? 'Show current sizes' : 'Refresh'}
      </button>
      {copy !== undefined && (
        <button
          type="button"
          disabled={isDownloading}
          title="Downloads a member's database to measure the old revisions of each prefix"
          onClick={() => callAndRefresh('oldRevisions')}
        >
          {isDownloading ? `Reading ${formatCopy(copy)}…` : `${action} (reads ${formatCopy(copy)})`}
        </button>
      )}
    </>
  )
}

function formatCopy({ memberName, role, size }: DatabaseCopy): string {
  const article = role === 'leader' ? 'the' : 'a'
  return `${humanSize(size)} from ${escapeInvisible(memberName)}, ${article} ${role}`
}

function DatabaseFileBar({ parts }: { parts: readonly FilePart[] }): JSX.Element {
  return (
    <section class="file" aria-label="The database file">
      <div class="whole" aria-hidden="true">
        {parts.map(({ kind, bytes }) => (
          <i key={kind} class={kind} style={{ flexGrow: bytes }} />
        ))}
      </div>
      <p class="legend">
        {parts.map(({ kind, label, bytes, hint }) => (
          <span key={kind}>
            <i class={kind} /> {label}: {humanSize(bytes)}{' '}
            {hint !== undefined && <span class="dim">({hint})</span>}
          </span>
        ))}
      </p>
    </section>
  )
}

function useOpenEntry(): (entry: Usage) => void {
  const { navigate } = useApp()
  const openKey = useOpenKey()
  return ({ name, isDirectory }) => (isDirectory ? navigate({ in: name }, true) : openKey(name))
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
  const nameOf = ({ label, isDirectory }: Usage): string =>
    escapeInvisible(isDirectory ? label.slice(0, -1) : label)
  const columns = Math.floor((widthPx - tilePaddingPx) / tileCharacterPx)
  return shortenKeyAmong(nameOf(usage), siblings.map(nameOf), columns)
}

function Treemap({ result: { entries, rest } }: { result: SpaceResult }): JSX.Element {
  const container = useRef<HTMLDivElement>(null)
  const bounds = useSize(container)
  const openEntry = useOpenEntry()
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
          title={`${escapeInvisible(usage.name)}\n${formatUsage(usage)}`}
          onClick={() => openEntry(usage)}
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

function UsageList({ result: { entries, rest } }: { result: SpaceResult }): JSX.Element {
  const openEntry = useOpenEntry()
  const shorten = useShortKeys('.usage .mono')
  const labels = shorten(entries.map(({ label }) => label))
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
        <button type="button" class="name" key={usage.name} onClick={() => openEntry(usage)}>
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
        <p class="dim">and {formatCount(rest.keyCount, 'key')} in smaller entries</p>
      )}
    </div>
  )
}
