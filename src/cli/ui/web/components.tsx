// This module contains the small components that the views of the web UI share, such as icons, copy
// buttons, breadcrumbs and popovers.

import type { ComponentChildren, JSX, RenderableProps } from 'preact'
import { useLayoutEffect, useRef, useState } from 'preact/hooks'
import { escapeInvisible } from '../model/format.js'
import { useApp } from './hooks.js'

/** SVG paths, drawn as strokes in a 14 by 14 view box. */
const icons = {
  closed: 'M5 3.5 8.5 7 5 10.5',
  open: 'M3.5 5 7 8.5 10.5 5',
  lock: 'M4 6.5h6v5H4zM5.2 6.5V5a1.8 1.8 0 0 1 3.6 0v1.5',
  copy: 'M5.5 5.5h6v6h-6zM8.5 5.5v-3h-6v6h3',
  find: 'M9 6A3 3 0 1 1 3 6a3 3 0 0 1 6 0M8.3 8.3l3 3',
  link: 'M7.6 4.2 9 2.9a1.6 1.6 0 0 1 2.2 2.2L9 7.3M6.4 9.8 5 11.1A1.6 1.6 0 0 1 2.8 8.9L5 6.7',
  good: 'M3 7.5 6 10l5-6',
  warning: 'M7 2.5 12 11H2zM7 5.8v2.400M7 9.5v.2',
} as const

export const Icon = ({ name }: { name: keyof typeof icons }): JSX.Element => (
  <svg class="icon" viewBox="0 0 14 14" width="14" height="14" aria-hidden="true">
    <path d={icons[name]} />
  </svg>
)

export const changeSymbols = { added: '+', changed: '~', deleted: '−' } as const

/** Focuses the key list, so that the arrow keys move the selection. */
export const focusRows = (): void => document.querySelector<HTMLElement>('.rows')?.focus()

/** Runs the action for the pressed key if there is one, and then keeps the event from others. */
export function runKeyAction(event: KeyboardEvent, actions: Record<string, () => void>): void {
  const action = Object.hasOwn(actions, event.key) ? actions[event.key] : undefined
  if (action === undefined) return
  event.preventDefault()
  event.stopPropagation()
  action()
}

export async function copyText(text: string): Promise<void> {
  try {
    await navigator.clipboard.writeText(text)
  } catch {
    // Without clipboard permission, fall back to a copy event. Copying from a text area would
    // change the line endings.
    const supplyText = (event: ClipboardEvent): void => {
      event.clipboardData?.setData('text/plain', text)
      event.preventDefault()
    }
    document.addEventListener('copy', supplyText)
    document.execCommand('copy')
    document.removeEventListener('copy', supplyText)
  }
}

export function CopyButton({
  text,
  subject,
  icon = 'copy',
}: {
  text: string
  subject: string
  icon?: keyof typeof icons
}): JSX.Element {
  const { showToast } = useApp()
  const title = `Copy ${subject}`
  const copy = (): void => void copyText(text).then(() => showToast(`Copied ${subject}`))
  return (
    <button type="button" class="quiet square" aria-label={title} title={title} onClick={copy}>
      <Icon name={icon} />
    </button>
  )
}

export const CopyableCommand = ({ text }: { text: string }): JSX.Element => (
  <div class="command">
    <code>{escapeInvisible(text)}</code>
    <CopyButton text={text} subject="the command" />
  </div>
)

/** Renders the path segments of `prefix`, each as a link to that directory. */
export function Breadcrumbs({ prefix }: { prefix: string }): JSX.Element {
  const { navigate } = useApp()
  const segments = prefix.match(/^\/?[^/]*\/|[^/]*\/|[^/]+$/g) ?? []
  let path = ''
  const navigateTo = (directory: string) => () =>
    navigate({ in: directory, key: undefined, find: undefined }, true)
  return (
    <nav class="crumbs" aria-label="Current prefix">
      <button type="button" class="crumb dim" onClick={navigateTo('')}>
        All keys
      </button>
      {segments.map((segment) => {
        path += segment
        return (
          <button type="button" class="crumb" key={path} onClick={navigateTo(path)}>
            {escapeInvisible(segment)}
          </button>
        )
      })}
    </nav>
  )
}

/** Renders a button that opens a popover below it. Esc or a click outside closes the popover. */
export function Popover({
  name,
  label,
  title,
  buttonClass = '',
  children,
}: {
  /** The value of `data-opens`, by which a keyboard shortcut finds the button. */
  name: string
  label: ComponentChildren
  title: string
  buttonClass?: string
  children: (close: () => void) => ComponentChildren
}): JSX.Element {
  const [isOpen, setOpen] = useState(false)
  const container = useRef<HTMLSpanElement>(null)
  const button = useRef<HTMLButtonElement>(null)
  /**
   * The element that had the focus before the popover opened. For example, it is the key list if
   * the user opened the popover with a keyboard shortcut.
   */
  const previousFocus = useRef<Element | null>(null)
  const close = (): void => {
    setOpen(false)
    const hadNoFocus = previousFocus.current === null || previousFocus.current === document.body
    ;(hadNoFocus ? button.current : (previousFocus.current as HTMLElement))?.focus()
  }
  // Move the focus in the same frame in which the popover appears, because the user may keep
  // typing.
  useLayoutEffect(() => {
    if (!isOpen) return undefined
    previousFocus.current = document.activeElement
    const panel = container.current?.querySelector<HTMLElement>('.box')
    const firstControl = panel?.querySelector<HTMLElement>('input, button, a')
    ;(firstControl ?? panel)?.focus()
    const closeIfOutside = (event: PointerEvent): void => {
      if (!container.current?.contains(event.target as Node)) setOpen(false)
    }
    addEventListener('pointerdown', closeIfOutside)
    return () => removeEventListener('pointerdown', closeIfOutside)
  }, [isOpen])
  const onKeyDown = (event: KeyboardEvent): void => {
    if (event.key !== 'Escape' || !isOpen) return
    event.stopPropagation()
    close()
  }
  return (
    // biome-ignore lint/a11y/noStaticElementInteractions: it handles Esc events from its children.
    <span class="opening" ref={container} onKeyDown={onKeyDown}>
      <button
        type="button"
        class={buttonClass}
        ref={button}
        data-opens={name}
        title={title}
        aria-expanded={isOpen}
        onClick={() => setOpen(!isOpen)}
      >
        {label}
      </button>
      {isOpen && (
        <div class="box" tabIndex={-1}>
          {children(close)}
        </div>
      )}
    </span>
  )
}

/** Renders a section that scrolls. It is focusable, so that the keyboard can scroll it. */
export const ScrollArea = ({
  label,
  className,
  children,
}: RenderableProps<{ label: string; className: string }>): JSX.Element => (
  // biome-ignore lint/a11y/noNoninteractiveTabindex: it must be focusable to scroll by keyboard.
  <section class={className} aria-label={label} tabIndex={0}>
    {children}
  </section>
)

interface TableProps {
  label: string
  titles: readonly string[]
  /** Returns the class of the title of a column. */
  titleClass?(column: number): string
  caption?: string
}

/** Renders a table that may be wider than the window. Its children are the rows. */
export const Table = (props: RenderableProps<TableProps>): JSX.Element => (
  <ScrollArea label={props.label} className="scroll">
    <table>
      {props.caption && <caption class="dim">{props.caption}</caption>}
      <thead>
        <tr>
          {props.titles.map((title, column) => (
            <th key={column} class={props.titleClass?.(column)}>
              {escapeInvisible(title)}
            </th>
          ))}
        </tr>
      </thead>
      <tbody>{props.children}</tbody>
    </table>
  </ScrollArea>
)

export const Meter = ({ percent, isBad }: { percent: number; isBad: boolean }): JSX.Element => (
  <span class="meter">
    <i class={isBad ? 'bad' : ''} style={{ width: `${Math.min(100, percent)}%` }} />
  </span>
)

/** Renders an error in place of the content that failed to load. */
export const ErrorMessage = ({
  error,
  children,
}: RenderableProps<{ error: Error }>): JSX.Element => (
  <div class="blank" role="alert">
    <h2>Loading failed</h2>
    <p class="wrap">{escapeInvisible(error.message)}</p>
    {children}
  </div>
)

/** Renders a finding of `doctor` or `top`, followed by its remedy. */
export const Problem = ({
  result = 'warning',
  remedy,
  children,
}: RenderableProps<{ result?: string; remedy: string | undefined }>): JSX.Element => (
  <div class={`finding ${result}`}>
    <p>
      <Icon name="warning" /> {children}
    </p>
    {remedy?.split('\n').map((line) => (
      <p key={line} class="dim wrap">
        {escapeInvisible(line)}
      </p>
    ))}
  </div>
)
