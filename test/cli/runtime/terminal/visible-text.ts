// This helper returns what remains on a terminal of a text that has progress lines.
import { stripVTControlCharacters } from 'node:util'

/** A frame begins with a carriage return. Its spinner depends on the time, so it becomes `*`. */
export const visibleText = (written: string): string =>
  stripVTControlCharacters(written.replace(/^[^\n]*\r/gm, '')).replace(/^\S (?=Waiting)/gm, '* ')
