// This module decodes terminal input into events: named keys, pasted text and mouse actions. Node's
// readline decodes keys but not mouse reports, so those are extracted first.
//
//     input                       meaning
//     ESC [ < 0 ; 12 ; 3 M        button 0 pressed at column 12, row 3
//     ESC [ < 65 ; 12 ; 3 M       wheel down
//     ESC [ 200~ … ESC [ 201~     pasted text
import { emitKeypressEvents, type Interface, type Key } from 'node:readline'
import { PassThrough } from 'node:stream'
import type { Event } from './update.js'

/** Enables mouse reporting, SGR coordinates (needed beyond column 223) and bracketed paste. */
export const enableInputReports = '\x1b[?1000h\x1b[?1006h\x1b[?2004h'
export const disableInputReports = '\x1b[?2004l\x1b[?1006l\x1b[?1000l'

/**
 * How long to wait for the rest of an escape sequence after Esc. It can be short, because terminals
 * send a key in one chunk.
 */
const escapeTimeoutMs = 30

// biome-ignore lint/suspicious/noControlCharactersInRegex: mouse reports start with ESC.
const mouseReportPattern = /\x1b\[<(\d+);(\d+);(\d+)([Mm])/g

const [wheelUp, wheelDown] = [64, 65]

/** Returns a function that takes chunks of input and passes the decoded events to `emit`. */
export function createInputDecoder(emit: (event: Event) => void): (chunk: Uint8Array) => void {
  const keyStream = new PassThrough()
  let pasteBuffer: string | undefined
  // `emitKeypressEvents` needs only this field of a readline `Interface`.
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
    // Decode as latin1, one character per byte, because a chunk of pasted text may end inside a
    // UTF-8 character.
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

/** Returns a printable character as it was typed, and any other key by its name. */
function keyName(text: string | undefined, { name, ctrl, sequence = '' }: Key): string {
  if (ctrl === true) return `ctrl-${name}`
  if (name === 'return' || name === 'enter') return 'enter'
  // For a printable character, use the typed text. readline's `name` would be `space` for a space,
  // and would not distinguish uppercase from lowercase letters.
  const isPrintable = text !== undefined && [...text].length === 1 && text >= ' ' && text !== '\x7f'
  return isPrintable ? text : (name ?? sequence)
}
