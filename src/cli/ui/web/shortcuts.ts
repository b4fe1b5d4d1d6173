// This module implements the global keyboard shortcuts of the web UI, which match those of `tsctl
// browse`. The focused element handles a key press first: lists take the arrow keys, and text
// fields take letters.

import { missingViewReason, readOnlyReason } from '../model/session/capabilities.js'
import { copyText, focusRows } from './components.js'
import type { AppState } from './hooks.js'
import { momentToRestore, toggleDeletedList } from './route.js'

/** The shortcuts and their descriptions, for the help that `?` opens. */
export const shortcutHelp: readonly (readonly [keys: string, what: string])[] = [
  ['/', 'search keys and values, or go to a path'],
  ['j k ↓ ↑', 'move down, up'],
  ['g G', 'go to the first or the last key'],
  ['Enter →', 'open the value'],
  ['← Backspace', 'go to the parent prefix'],
  ['h', 'show the history'],
  ['D', 'compare with another revision'],
  ['[ ]', 'select an earlier or a later change'],
  ['@', 'go to a revision or time'],
  ['c', 'switch to another cluster or backup'],
  ['y Y', 'copy the value, copy the key'],
  ['e n d u', 'edit, create, delete, undo'],
  ['x', 'list deleted keys'],
  ['b', 'restore the selected revision or deleted keys'],
  ['B', 'restore all deleted keys'],
  ['1 2 3 4', 'switch view: keys, space, cluster, access'],
  ['Esc', 'go back'],
]

const writeFlagAdvice = 'This page is read-only. Start tsctl ui with --write to change keys'

const findElement = (selector: string): HTMLElement | null => document.querySelector(selector)

/** Dispatches a key press to the element that matches `selector`. */
function dispatchKey(selector: string, key: string): void {
  findElement(selector)?.dispatchEvent(new KeyboardEvent('keydown', { key, bubbles: true }))
}

/** Observes the DOM for an element that has not been rendered yet. */
const elementObserver = new MutationObserver(() => tryPendingAction())
let tryPendingAction = (): void => undefined

/**
 * Acts on an element as soon as it exists, because the user may press a key before the
 * data has loaded. The next key press or click cancels the wait.
 */
function whenRendered(
  selector: string,
  ...methods: readonly ('click' | 'focus' | 'select')[]
): void {
  tryPendingAction = () => {
    const target = document.querySelector<HTMLInputElement>(selector)
    if (target === null) return
    elementObserver.disconnect()
    for (const method of methods) target[method]()
  }
  elementObserver.observe(document.body, { childList: true, subtree: true })
  tryPendingAction()
}
addEventListener('pointerdown', () => elementObserver.disconnect())

export function handleShortcut(event: KeyboardEvent, app: AppState): void {
  elementObserver.disconnect()
  const { key, target, ctrlKey, metaKey, altKey } = event
  const isTyping =
    target instanceof Element && target.matches('input:not([type=checkbox]), textarea, select')
  if ((ctrlKey || metaKey) && key === 'Enter') confirmChange(app)
  else if (key === 'Escape') goBack(app)
  if (key === 'Escape' || isTyping || ctrlKey || metaKey || altKey) return
  const actions = shortcutActions(app)
  const action = Object.hasOwn(actions, key) ? actions[key] : undefined
  if (action === undefined) return
  event.preventDefault()
  action()
}

/** A change is written only after its preview has been shown. */
function confirmChange({ editing, intent, showToast }: AppState): void {
  const button = findElement('[data-does=write]')
  const reason = findElement('[data-blocks-write]')?.dataset.blocksWrite
  if (button !== null) button.click()
  else if ((editing ?? intent) !== undefined)
    showToast(`Not written: ${reason ?? 'no change is previewed yet'}`)
}

/**
 * Handles Esc by leaving the first of these that applies: the editor, the preview of a change, a
 * view other than the keys view, the search, the comparison, the past revision, the selected key,
 * or the list of deleted keys. The editor asks first if it has text to lose.
 */
function goBack({ route, navigate, intent, setIntent, editing }: AppState): void {
  if (editing !== undefined) {
    findElement('[data-does=leave]')?.click()
    return
  }
  if (intent !== undefined) setIntent(undefined)
  else if (route.view !== 'keys') navigate({ view: 'keys' }, true)
  else if (route.find !== undefined) navigate({ find: undefined })
  else if (route.from !== undefined) navigate({ from: undefined, to: undefined })
  else if (route.at !== undefined) navigate({ at: undefined }, true)
  else if (route.key !== undefined) navigate({ key: undefined })
  else if (route.showsDeleted) navigate({ showsDeleted: undefined }, true)
  focusRows()
}

function shortcutActions(app: AppState): Readonly<Record<string, () => void>> {
  const { sessionInfo, route, navigate, showToast, writes } = app
  const showView = (name: (typeof route)['view']) => (): void => {
    const reason = missingViewReason(sessionInfo, name)
    if (reason === undefined) navigate({ view: name }, true)
    else showToast(reason)
  }
  const openMenu = (name: string) => (): void => findElement(`[data-opens=${name}]`)?.click()
  const clickButton = (name: string) => (): void => whenRendered(`[data-does=${name}]`, 'click')
  const ifWritable = (action: () => void) => (): void => {
    const reason = readOnlyReason(sessionInfo, writeFlagAdvice)
    if (reason !== undefined) showToast(reason)
    else if (app.editing !== undefined) showToast('Write or cancel your edit first')
    else if (route.at !== undefined)
      showToast('Past revisions are read-only; to change keys, click "Back to now"')
    else action()
  }
  return {
    '/'() {
      navigate({ view: 'keys' }, true)
      whenRendered('#find', 'focus', 'select')
    },
    '@': openMenu('moment'),
    c: openMenu('source'),
    '?': openMenu('keys'),
    '1': showView('keys'),
    '2': showView('space'),
    '3': showView('cluster'),
    '4': showView('access'),
    '[': () => dispatchKey('.scale', 'ArrowLeft'),
    ']': () => dispatchKey('.scale', 'ArrowRight'),
    j: () => dispatchKey('.rows', 'ArrowDown'),
    k: () => dispatchKey('.rows', 'ArrowUp'),
    g: () => dispatchKey('.rows', 'Home'),
    G: () => dispatchKey('.rows', 'End'),
    h: () => whenRendered('.history .change', 'focus', 'click'),
    D: clickButton('compare'),
    y: clickButton('copy-value'),
    Y() {
      if (route.key !== undefined) void copyText(route.key).then(() => showToast('Copied the key'))
    },
    e: ifWritable(clickButton('edit')),
    n: ifWritable(() => app.setEditing('new')),
    d: ifWritable(() => {
      if (route.key !== undefined) app.setIntent({ what: 'delete', key: route.key })
      else if (route.in.endsWith('/')) app.setIntent({ what: 'deleteLevel', prefix: route.in })
    }),
    x: () => navigate(toggleDeletedList(route), true),
    B: ifWritable(() => findElement('[data-does=undelete-all]')?.click()),
    b() {
      const at = momentToRestore(route)
      const undeleteButton = findElement('[data-does=undelete]')
      const reason = readOnlyReason(sessionInfo, writeFlagAdvice)
      if (reason !== undefined) showToast(reason)
      else if (at === undefined && route.showsDeleted) whenRendered('[data-does=undelete]', 'click')
      else if (at === undefined && undeleteButton !== null) undeleteButton.click()
      else if (at === undefined)
        showToast(
          'First select what to restore: press x for deleted keys, h for history, ' +
            'or @ for a revision or time',
        )
      else app.setIntent({ what: 'restore', key: route.key, prefix: route.in, at })
    },
    // A restore leaves the page at its past revision, so undoing must work there too.
    u() {
      const [lastWrite] = writes
      if (lastWrite === undefined) showToast('There is nothing to undo')
      else if (app.editing !== undefined) showToast('Write or cancel your edit first')
      else app.setIntent({ what: 'undo', write: lastWrite.id })
    },
  }
}
