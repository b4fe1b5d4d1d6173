// space.tsx: what takes the space: the database file of a member, and below it the names of a level
// as areas and as a list.
import type { JSX } from 'preact'
import { useEffect, useRef, useState } from 'preact/hooks'
import type { Space as Answer, DatabaseCopy, DatabaseFile, Usage } from '../model/protocol.js'
import { number, parts, size, visible } from '../model/shown.js'
import { ask } from './ask.js'
import { Crumbs, keysText, Problem } from './parts.js'
import { type Rectangle, squares } from './squares.js'
import { useAnswer, useScreen } from './use.js'

const whole = ({ bytes, pastBytes = 0 }: Usage): number => bytes + pastBytes

export function Space(): JSX.Element {
  const { address } = useScreen()
  /** Of the copy that tells of old revisions; undefined: nobody has asked for it. */
  const [copied, setCopied] = useState<number>()
  const asked = { prefix: address.in, at: address.at }
  const { answer, error, isLate } = useAnswer('space', asked, copied)
  const { answer: file } = useAnswer('file', {}, copied)
  if (error !== undefined) {
    return (
      <main>
        <Problem error={error} />
      </main>
    )
  }
  const hasPast = answer?.total.pastBytes !== undefined
  return (
    <main class="space">
      {file !== undefined && answer !== undefined && <File file={file} keys={answer.total.bytes} />}
      <div class="bar">
        <Crumbs prefix={address.in} />
        <span class="grow" />
        {isLate && <span class="late">Adding up the sizes…</span>}
        {file?.copy !== undefined && <OldRevisions copy={file.copy} onRead={setCopied} />}
        {hasPast && (
          <span class="shares dim">
            <i />
            <i />
            <i /> share of old revisions
          </span>
        )}
        {answer !== undefined && (
          <span class="dim">
            {size(whole(answer.total))} in {keysText(answer.total.keyCount)}
          </span>
        )}
      </div>
      {answer !== undefined && <Areas answer={answer} />}
      {answer !== undefined && <Names answer={answer} />}
    </main>
  )
}

/** Asked for only by a person who has read what it takes. */
function OldRevisions({
  copy: { name, role, size: bytes, revision },
  onRead,
}: {
  copy: DatabaseCopy
  onRead(revision: number): void
}): JSX.Element {
  const { say } = useScreen()
  const [isReading, setReading] = useState(false)
  const read = (): void => {
    setReading(true)
    ask('oldRevisions', {})
      .then(
        (answer) => onRead(answer.revision),
        (error: Error) => say(error.message),
      )
      .finally(() => setReading(false))
  }
  const where = `${size(bytes)} from ${visible(name)}, ${role === 'leader' ? 'the' : 'a'} ${role}`
  return (
    <>
      {revision !== undefined && <span class="dim">as at revision {revision}</span>}
      <button
        type="button"
        disabled={isReading}
        title="Only the whole database of a member shows which keys the old revisions belong to"
        onClick={read}
      >
        {isReading
          ? `Reading ${where}…`
          : `${revision === undefined ? 'Show old revisions' : 'Again'}: reads ${where}`}
      </button>
    </>
  )
}

/** The parts of the file, each with what gives it free. */
function File({ file, keys }: { file: DatabaseFile; keys: number }): JSX.Element {
  const { address } = useScreen()
  const { inUse, quota } = file
  const isAll = address.in === ''
  const now = isAll ? Math.min(keys, inUse) : 0
  const pieces = [
    ...(isAll ? [['keys', now, 'keys', 'what is stored now'] as const] : []),
    isAll
      ? (['old', inUse - now, 'old revisions and tables', 'go with a compaction'] as const)
      : (['old', inUse, 'in use', ''] as const),
    ['free', file.size - inUse, 'free pages', 'go with defrag'] as const,
    // Servers before 3.6 do not tell it.
    ...(quota === undefined
      ? []
      : [['room', Math.max(0, quota - file.size), `left of ${size(quota)}`, ''] as const]),
  ]
  return (
    <section class="file" aria-label="The database file">
      <div class="whole" aria-hidden="true">
        {pieces.map(([kind, bytes]) => (
          <i
            key={kind}
            class={kind}
            style={{ width: `${(100 * bytes) / (quota ?? file.size)}%` }}
          />
        ))}
      </div>
      <p class="legend">
        {pieces.map(([kind, bytes, name, how]) => (
          <span key={kind}>
            <i class={kind} /> {size(bytes)} {name} <span class="dim">{how}</span>
          </span>
        ))}
      </p>
    </section>
  )
}

function useGoTo(): (name: string) => void {
  const { go } = useScreen()
  return (name) => {
    if (name.endsWith('/')) go({ in: name }, true)
    else go({ view: 'keys', in: parts(name)[0], key: name }, true)
  }
}

const divided = (all: readonly Usage[], room: Pick<Rectangle, 'width' | 'height'>) =>
  squares(
    all.toSorted((one, other) => whole(other) - whole(one)),
    whole,
    room,
  )

function Areas({ answer: { names, rest } }: { answer: Answer }): JSX.Element {
  const box = useRef<HTMLDivElement>(null)
  const [room, setRoom] = useState({ width: 0, height: 0 })
  const goTo = useGoTo()
  useEffect(() => {
    const element = box.current
    if (element === null) return undefined
    const measure = (): void =>
      setRoom({ width: element.clientWidth, height: element.clientHeight })
    const observer = new ResizeObserver(measure)
    observer.observe(element)
    return () => observer.disconnect()
  }, [])
  const area = (
    usage: Usage,
    isInner: boolean,
    { x, y, width, height }: DOMRectInit,
  ): JSX.Element => {
    const [w, h] = [Math.max(1, (width ?? 1) - 1), Math.max(1, (height ?? 1) - 1)]
    const below = !isInner && w > 90 && h > 60 ? (usage.below ?? []) : []
    const old = Math.min(40, (60 * (usage.pastBytes ?? 0)) / Math.max(1, whole(usage)))
    const place = { left: `${x}px`, top: `${y}px`, width: `${w}px`, height: `${h}px` }
    if (usage.name === '') {
      return (
        <div class="area rest" key="" style={place}>
          {w > 110 && h > 18 && `${size(whole(usage))} in smaller names`}
        </div>
      )
    }
    return (
      <div class="area" key={usage.name} style={{ ...place, '--old': `${old}%` }}>
        <button
          type="button"
          tabIndex={isInner ? -1 : 0}
          title={titleOf(usage)}
          onClick={() => goTo(usage.name)}
        >
          {w > 38 && h > 18 && <b>{visible(parts(usage.name)[1].replace(/\/$/, ''))}</b>}
          {w > 110 && h > 18 && <span> {size(whole(usage))}</span>}
        </button>
        {below.length > 0 && (
          <div class="inner">
            {divided(below, { width: w - 6, height: h - 24 }).map(([one, rect]) =>
              area(one, true, rect),
            )}
          </div>
        )}
      </div>
    )
  }
  return (
    <div class="areas" ref={box}>
      {divided([...names, rest], room).map(([usage, rect]) => area(usage, false, rect))}
    </div>
  )
}

function titleOf({ name, bytes, keyCount, pastBytes }: Usage): string {
  const past = pastBytes ? `\n${size(pastBytes)} in old revisions` : ''
  return `${visible(name)}\n${size(bytes)} in ${keysText(keyCount)}${past}`
}

function Names({ answer: { names, rest } }: { answer: Answer }): JSX.Element {
  const { address } = useScreen()
  const goTo = useGoTo()
  const largest = Math.max(1, ...names.map(whole))
  const hasPast = names.some(({ pastBytes }) => pastBytes !== undefined)
  return (
    <div class={hasPast ? 'usage with-past' : 'usage'}>
      <div class="heads">
        <span>Name</span>
        <span class="figure">Keys</span>
        {hasPast && <span class="figure">Old</span>}
        <span class="figure">Size</span>
      </div>
      {names.map((usage) => (
        <button type="button" class="name" key={usage.name} onClick={() => goTo(usage.name)}>
          <i style={{ width: `${(100 * whole(usage)) / largest}%` }} />
          <span class="mono">{visible(usage.name.slice(address.in.length))}</span>
          <span class="figure dim">{number(usage.keyCount)}</span>
          {hasPast && (
            <span class="figure dim">{usage.pastBytes ? size(usage.pastBytes) : ''}</span>
          )}
          <span class="figure">{size(usage.bytes)}</span>
        </button>
      ))}
      {rest.keyCount > 0 && <p class="dim">and {keysText(rest.keyCount)} in smaller names</p>}
    </div>
  )
}
