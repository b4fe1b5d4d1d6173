// typing.ts: the line on which something is typed: a search, a moment, the name of a key.
import type { Prompt, State } from './state.js'

/** Longer values are for the editor. */
const maxInputLength = 4096

export const createPrompt = (what: Prompt['what'], text = '', key?: string): Prompt => ({
  what,
  text,
  caret: text.length,
  ...(key !== undefined && { key }),
})

/** With more text where the cursor is. A line feed would end the line. */
export function insertText(state: State, input: Prompt, insertion: string): State {
  const { text, caret } = input
  const added = insertion.replace(/[\r\n]+/g, ' ').slice(0, maxInputLength - text.length)
  const next = {
    ...input,
    text: text.slice(0, caret) + added + text.slice(caret),
    caret: caret + added.length,
  }
  return { ...state, input: next }
}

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
  // Some characters are two units of a string.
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
