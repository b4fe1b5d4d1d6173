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
export const enableInputReports = '\x1b[?1000h\x1b[?1006h\x1b[?2004h'
export const disableInputReports = '\x1b[?2004l\x1b[?1006l\x1b[?1000l'

/** How long an Esc may be the beginning of another key. Terminals send a key in one piece. */
const escapeTimeoutMs = 30

// biome-ignore lint/suspicious/noControlCharactersInRegex: mouse reports start with ESC.
const mouseReportPattern = /\x1b\[<(\d+);(\d+);(\d+)([Mm])/g

const [wheelUp, wheelDown] = [64, 65]

/** Takes pieces of input, and tells what they mean. */
export function createInputDecoder(emit: (event: Event) => void): (chunk: Uint8Array) => void {
  const keyStream = new PassThrough()
  let pasteBuffer: string | undefined
  // Only this field of an interface is looked at.
  const readlineStub: Interface = Object.create(null, {
    escapeCodeTimeout: { value: escapeTimeoutMs },
  })
  emitKeypressEvents(keyStream, readlineStub)
  keyStream.on('keypress', (text: string | undefined, key: Key) => {
    if (key.name === 'paste-start') pasteBuffer = ''
    else if (key.name === 'paste-end') {
      emit({ what: 'pasted', text: pasteBuffer ?? '' })
      pasteBuffer = undefined
    } else if (pasteBuffer !== undefined) pasteBuffer += text ?? ''
    else emit({ what: 'key', key: keyName(text, key) })
  })
  return (chunk) => {
    // A character for each byte: what is pasted comes in pieces that may end within a character.
    const input = Buffer.from(chunk)
      .toString('latin1')
      .replace(mouseReportPattern, (_, button, column, row, terminator) => {
        const position = { column: Number(column) - 1, row: Number(row) - 1 }
        const buttonCode = Number(button)
        if (buttonCode === wheelUp || buttonCode === wheelDown) {
          emit({ what: 'wheel', column: position.column, by: buttonCode === wheelUp ? -1 : 1 })
        } else if (buttonCode === 0 && terminator === 'M') emit({ what: 'click', ...position })
        return ''
      })
    if (input !== '') keyStream.write(input, 'latin1')
  }
}

/** Letters as they are typed, everything else by a name. */
function keyName(text: string | undefined, { name, ctrl, sequence = '' }: Key): string {
  if (ctrl === true) return `ctrl-${name}`
  if (name === 'return' || name === 'enter') return 'enter'
  // `space` and the letters have names, too, and capital letters have the same as small ones.
  const isPrintable = text !== undefined && [...text].length === 1 && text >= ' ' && text !== '\x7f'
  return isPrintable ? text : (name ?? sequence)
}
