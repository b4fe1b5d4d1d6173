// This module formats the notices that a command prints on standard error beside its result.
//
// A notice is printed only if it changes what the user gets or should do, and it is one sentence.
// On a terminal it is labeled and wrapped. Scripts may match the start of a line, so a pipe gets
// the text unchanged, on one line.
import { escapeForTerminal } from './text/display-text.js'

export interface Notice {
  /**
   * A warning says that the result is incomplete, or that something is at risk. A hint says how to
   * get more, or what to do next.
   */
  readonly kind: 'warning' | 'hint'
  /**
   * One sentence, without a final period or newline. It begins with a label only if scripts already
   * see that label in a pipe. Indented lines may follow, such as a list of keys.
   */
  readonly text: string
  /** A command that the sentence introduces. It stays on one line, so that it can be pasted. */
  readonly command?: string | undefined
}

/** Formats a notice for a pipe, a file or a log. */
export const formatPlainNotice = ({ text, command }: Notice): string =>
  command === undefined ? `${text}\n` : `${text}: ${command}\n`

export const noticeLabels = { warning: 'Warning:', hint: 'Hint:' }

const pipeLabelPattern = /^(warning|note): /i

const indent = '  '

/** Formats a notice for a terminal. Without a `width`, the sentence is not wrapped. */
export function formatTerminalNotice({ kind, text, command }: Notice, width = Infinity): string {
  const body = text.replace(pipeLabelPattern, '')
  const fullText = command === undefined ? body : `${body}:\n${indent}${command}`
  const [sentence, ...details] = escapeForTerminal(fullText).split('\n')
  return `${[...wrapLine(`${noticeLabels[kind]} ${sentence}`, width), ...details].join('\n')}\n`
}

/** Matches text in backticks or in quotes. An apostrophe does not begin a quotation. */
const quoted = /`[^`]*`|"(?:[^"\\]|\\.)*"|(?<!\w)'[^']*'/.source

/** The programs besides tsctl with which a remedy's command may begin. */
const remedyPrograms = 'sudo|nc|ss|openssl|umask|kubeadm|kubectl|mv'

/**
 * Matches a command in an error or in a remedy of `doctor`, which have no field for it. The command
 * ends with its clause. A `Notice` must use `command` or backticks instead.
 */
const inlineCommand =
  `(?:(?<=^|: |\\()tsctl |(?<![^ ])tsctl (?=--)|(?<=[:;] )\\(?(?:${remedyPrograms}) )` +
  `(?:${quoted}|(?!; ).)*`

/** Matches a word. A command, a quoted key and a column's title are each one word. */
const wordPattern = new RegExp(`(?:${inlineCommand}|${quoted}|[A-Z]{2} (?=[A-Z]{2})|[^ ])+`, 'g')

/**
 * Wraps a line at spaces, with a hanging indent. A word that is wider than a line stays whole, and
 * so does an indented line, which is a command or an item of a list.
 */
export function wrapLine(line: string, width = Infinity): string[] {
  if (/^\s/.test(line) || maxTextWidth(line) <= width) return [line]
  const [first = '', ...words] = line.match(wordPattern) ?? []
  const lines = [first]
  for (const word of words) {
    const joined = `${lines.at(-1)} ${word}`
    if (maxTextWidth(joined) <= width) lines.splice(-1, 1, joined)
    else lines.push(indent + word)
  }
  return lines
}

/**
 * Returns an upper bound of the text's width. No character below U+1100 takes two columns. An exact
 * width would need tables of characters, which every command would then load.
 */
const maxTextWidth = (text: string): number =>
  text.length + (text.match(/[\u1100-\ud7ff\ue000-\uffff]/g)?.length ?? 0)

/** One sentence of advice, which may introduce a command. */
export type Hint = Pick<Notice, 'text' | 'command'>
