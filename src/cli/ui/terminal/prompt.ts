// This module implements line editing for the prompt of the terminal UI, in which the user types a
// search, a moment (a revision or time), or a new key and its value.
import type { Prompt, State } from './state.js'

export const createPrompt = (what: Prompt['what'], text = '', key?: string): Prompt => ({
  what,
  text,
  caret: text.length,
  ...(key !== undefined && { key }),
})

/** Inserts text at the caret. Line breaks become spaces, because the prompt is a single line. */
export function insertText(state: State, input: Prompt, insertion: string): State {
  const { text, caret } = input
  const added = insertion.replace(/[\r\n]+/g, ' ')
  const next = {
    ...input,
    text: text.slice(0, caret) + added + text.slice(caret),
    caret: caret + added.length,
  }
  return { ...state, input: next }
}

/**
 * Applies an editing key such as Backspace or Left. Returns undefined if `key` is not an editing
 * key.
 */
export function applyEditingKey(input: Prompt, key: string): Prompt | undefined {
  const { text, caret } = input
  const [before, after] = [text.slice(0, caret), text.slice(caret)]
  const replaceBeforeCaret = (head: string): Prompt => ({
    ...input,
    text: head + after,
    caret: head.length,
  })
  const moveCaret = (to: number): Prompt => ({
    ...input,
    caret: Math.max(0, Math.min(text.length, to)),
  })
  // A surrogate pair is one character but two UTF-16 code units.
  const previousLength = /[\ud800-\udbff][\udc00-\udfff]$/.test(before) ? 2 : 1
  const nextLength = /^[\ud800-\udbff][\udc00-\udfff]/.test(after) ? 2 : 1
  switch (key) {
    case 'left':
      return moveCaret(caret - previousLength)
    case 'right':
      return moveCaret(caret + nextLength)
    case 'home':
    case 'ctrl-a':
      return moveCaret(0)
    case 'end':
    case 'ctrl-e':
      return moveCaret(text.length)
    case 'backspace':
      return replaceBeforeCaret(before.slice(0, -previousLength))
    case 'delete':
      return { ...input, text: before + after.slice(nextLength) }
    case 'ctrl-u':
      return replaceBeforeCaret('')
    case 'ctrl-w':
      return replaceBeforeCaret(before.replace(/[^\s/]*[\s/]*$/, ''))
    default:
      return undefined
  }
}
