// keyboard.ts: the letters of the page, which are those of `tsctl browse`. What has the focus
// handles its own keys first: lists move by arrows, fields take letters.
import { momentToPutBack } from './address.js'
import { copyText } from './parts.js'
import type { Screen } from './use.js'

/** For the box behind `?`. */
export const keyTexts: readonly (readonly [keys: string, what: string])[] = [
  ['/', 'find, or go to a path'],
  ['j k ↓ ↑', 'next key, previous key'],
  ['g G', 'first key, last key'],
  ['Enter →', 'into the value'],
  ['← Backspace', 'the level above'],
  ['h', 'history'],
  ['D', 'compare'],
  ['[ ]', 'earlier change, later change'],
  ['@', 'another moment'],
  ['c', 'another cluster or backup'],
  ['y Y', 'copy the value, copy the key'],
  ['e n d u', 'edit, new, delete, undo'],
  ['b', 'put back the value of that change or moment'],
  ['1 2 3 4', 'the views'],
  ['Esc', 'back'],
]

const element = (selector: string): HTMLElement | null => document.querySelector(selector)

/** As if the key had been pressed there. */
function press(selector: string, key: string): void {
  element(selector)?.dispatchEvent(new KeyboardEvent('keydown', { key, bubbles: true }))
}

/** Looks for what is still to come. */
const coming = new MutationObserver(() => attempt())
let attempt = (): void => undefined

/**
 * Acts on an element as soon as it is there: people are faster than answers. The next key, or a
 * click, ends the wait.
 */
function when(selector: string, ...acts: readonly ('click' | 'focus')[]): void {
  attempt = () => {
    const found = element(selector)
    if (found === null) return
    coming.disconnect()
    for (const act of acts) found[act]()
  }
  coming.observe(document.body, { childList: true, subtree: true })
  attempt()
}
addEventListener('pointerdown', () => coming.disconnect())

export function keyActions(event: KeyboardEvent, screen: Screen): void {
  coming.disconnect()
  const { key, target, ctrlKey, metaKey, altKey } = event
  const isTyping = /^(INPUT|TEXTAREA|SELECT)$/.test((target as Element | null)?.tagName ?? '')
  if ((ctrlKey || metaKey) && key === 'Enter') element('[data-does=write]')?.click()
  else if (key === 'Escape') back(screen)
  if (key === 'Escape' || isTyping || ctrlKey || metaKey || altKey) return
  const actions = actionsOf(screen)
  const action = Object.hasOwn(actions, key) ? actions[key] : undefined
  if (action === undefined) return
  event.preventDefault()
  action()
}

/** One step: the change, the search, the comparison, the moment, the key. */
function back({ address, go, intent, intend, editing, edit }: Screen): void {
  if (editing !== undefined) edit(undefined)
  else if (intent !== undefined) intend(undefined)
  else if (address.view !== 'keys') go({ view: 'keys' }, true)
  else if (address.find !== undefined) go({ find: undefined })
  else if (address.from !== undefined) go({ from: undefined, to: undefined })
  else if (address.at !== undefined) go({ at: undefined }, true)
  else if (address.key !== undefined) go({ key: undefined })
  element('.rows')?.focus()
}

function actionsOf(screen: Screen): Readonly<Record<string, () => void>> {
  const { address, go, say, writes } = screen
  const view = (name: (typeof address)['view']) => (): void => go({ view: name }, true)
  const open = (name: string) => (): void => element(`[data-opens=${name}]`)?.click()
  const does = (name: string) => (): void => when(`[data-does=${name}]`, 'click')
  const changing = (work: () => void) => (): void => {
    const reason = whyNot(screen)
    if (reason !== undefined) say(reason)
    else if (address.at !== undefined) say('This is the past: go back to now to change keys')
    else work()
  }
  return {
    '/'() {
      go({ view: 'keys' }, true)
      when('#find', 'focus')
    },
    '@': open('moment'),
    c: open('source'),
    '?': open('keys'),
    '1': view('keys'),
    '2': view('space'),
    '3': view('cluster'),
    '4': view('access'),
    '[': () => press('.scale', 'ArrowLeft'),
    ']': () => press('.scale', 'ArrowRight'),
    j: () => press('.rows', 'ArrowDown'),
    k: () => press('.rows', 'ArrowUp'),
    g: () => press('.rows', 'Home'),
    G: () => press('.rows', 'End'),
    h: () => when('.history .change', 'focus', 'click'),
    D: does('compare'),
    y: does('copy-value'),
    Y() {
      if (address.key !== undefined) void copyText(address.key).then(() => say('Copied the key'))
    },
    e: changing(does('edit')),
    n: changing(() => screen.edit('new')),
    d: changing(() => {
      if (address.key !== undefined) screen.intend({ what: 'delete', key: address.key })
      else if (address.in !== '') screen.intend({ what: 'deleteLevel', prefix: address.in })
    }),
    b() {
      const at = momentToPutBack(address)
      const reason = whyNot(screen)
      if (reason !== undefined) say(reason)
      else if (at === undefined)
        say('First choose what to put back: h for a change, @ for a moment')
      else screen.intend({ what: 'putBack', key: address.key, prefix: address.in, at })
    },
    u: changing(() => {
      const [last] = writes
      if (last === undefined) say('Nothing was changed here')
      else screen.intend({ what: 'undo', write: last.id })
    }),
  }
}

function whyNot({ start }: Screen): string | undefined {
  if (start.refusal !== undefined) return start.refusal
  return start.canWrite
    ? undefined
    : 'This page can only read. Start it with --write to change keys'
}
