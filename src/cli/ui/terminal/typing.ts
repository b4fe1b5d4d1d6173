// typing.ts: the line on which something is typed: a search, a moment, the name of a key.
import type { Input, State } from './state.js'

/** Longer values are for the editor. */
const charactersMax = 4096

export const inputOf = (what: Input['what'], text = '', key?: string): Input => ({
  ...{ what, text, at: text.length },
  ...(key !== undefined && { key }),
})

/** With more text where the cursor is. A line feed would end the line. */
export function inputWith(state: State, input: Input, more: string): State {
  const { text, at } = input
  const added = more.replace(/[\r\n]+/g, ' ').slice(0, charactersMax - text.length)
  const next = { ...input, text: text.slice(0, at) + added + text.slice(at), at: at + added.length }
  return { ...state, input: next }
}

export function edited(input: Input, key: string): Input | undefined {
  const { text, at } = input
  const [before, behind] = [text.slice(0, at), text.slice(at)]
  const cut = (start: string): Input => ({ ...input, text: start + behind, at: start.length })
  const moved = (to: number): Input => ({ ...input, at: Math.max(0, Math.min(text.length, to)) })
  // Some characters are two units of a string.
  const one = /[\ud800-\udbff][\udc00-\udfff]$/.test(before) ? 2 : 1
  const next = /^[\ud800-\udbff][\udc00-\udfff]/.test(behind) ? 2 : 1
  switch (key) {
    case 'left':
      return moved(at - one)
    case 'right':
      return moved(at + next)
    case 'home':
    case 'ctrl-a':
      return moved(0)
    case 'end':
    case 'ctrl-e':
      return moved(text.length)
    case 'backspace':
      return cut(before.slice(0, -one))
    case 'delete':
      return { ...input, text: before + behind.slice(next) }
    case 'ctrl-u':
      return cut('')
    case 'ctrl-w':
      return cut(before.replace(/[^\s/]*[\s/]*$/, ''))
    default:
      return undefined
  }
}
