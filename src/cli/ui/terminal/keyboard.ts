// keyboard.ts: what comes from the terminal, as events: keys by their names, text that was pasted,
// the mouse. Node's readline knows the keys; it does not know the mouse, whose reports are taken
// out before.
//
//     ESC [ < 0 ; 12 ; 3 M        button 0 pressed at column 12, row 3
//     ESC [ < 65 ; 12 ; 3 M       the wheel, down
//     ESC [ 200~ … ESC [ 201~     pasted
import { emitKeypressEvents, type Interface, type Key } from 'node:readline'
import { PassThrough } from 'node:stream'
import type { Event } from './update.js'

/** Switches on the mouse, with places beyond column 223, and marks around what is pasted. */
export const reportsOn = '\x1b[?1000h\x1b[?1006h\x1b[?2004h'
export const reportsOff = '\x1b[?2004l\x1b[?1006l\x1b[?1000l'

/** How long an Esc may be the beginning of another key. Terminals send a key in one piece. */
const escapeMs = 30

// biome-ignore lint/suspicious/noControlCharactersInRegex: reports of the mouse begin with one.
const mouse = /\x1b\[<(\d+);(\d+);(\d+)([Mm])/g

const [wheelUp, wheelDown] = [64, 65]

/** Takes pieces of input, and tells what they mean. */
export function newKeyboard(tell: (event: Event) => void): (piece: Uint8Array) => void {
  const keys = new PassThrough()
  let pasted: string | undefined
  // Only this field of an interface is looked at.
  const timing: Interface = Object.create(null, { escapeCodeTimeout: { value: escapeMs } })
  emitKeypressEvents(keys, timing)
  keys.on('keypress', (text: string | undefined, key: Key) => {
    if (key.name === 'paste-start') pasted = ''
    else if (key.name === 'paste-end') {
      tell({ what: 'pasted', text: pasted ?? '' })
      pasted = undefined
    } else if (pasted !== undefined) pasted += text ?? ''
    else tell({ what: 'key', key: nameOf(text, key) })
  })
  return (piece) => {
    // A character for each byte: what is pasted comes in pieces that may end within a character.
    const input = Buffer.from(piece)
      .toString('latin1')
      .replace(mouse, (_, button, column, row, end) => {
        const at = { column: Number(column) - 1, row: Number(row) - 1 }
        const which = Number(button)
        if (which === wheelUp || which === wheelDown) {
          tell({ what: 'wheel', column: at.column, by: which === wheelUp ? -1 : 1 })
        } else if (which === 0 && end === 'M') tell({ what: 'click', ...at })
        return ''
      })
    if (input !== '') keys.write(input, 'latin1')
  }
}

/** Letters as they are typed, everything else by a name. */
function nameOf(text: string | undefined, { name, ctrl, sequence = '' }: Key): string {
  if (ctrl === true) return `ctrl-${name}`
  if (name === 'return' || name === 'enter') return 'enter'
  // `space` and the letters have names, too, and capital letters have the same as small ones.
  const isTyped = text !== undefined && [...text].length === 1 && text >= ' ' && text !== '\x7f'
  return isTyped ? text : (name ?? sequence)
}
