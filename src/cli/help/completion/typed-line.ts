// This module splits a command line that is being typed into arguments, as its shell would, and
// quotes the text that completes the last of them.

import type { Environment } from '../../command.js'
import { shellQuote } from '../../command-line/arguments/shell-quote.js'

export const shellNames = ['bash', 'zsh', 'fish', 'powershell'] as const

export type ShellName = (typeof shellNames)[number]

export interface TypedLine {
  /** The arguments without quotes, beginning with the program. The last one may be empty. */
  readonly args: readonly string[]
  /** The quote that is open at the end, or ''. */
  readonly openQuote: string
  /** Whether the last argument follows `<` or `>`. */
  readonly isRedirected: boolean
}

/**
 * Splits the line up to the cursor. `~/` and exported variables are expanded in the finished
 * arguments, because they may name the cluster or its certificates.
 */
export function splitTypedLine(line: string, shell: ShellName, env: Environment): TypedLine {
  const escapeCharacter = shell === 'powershell' ? '`' : '\\'
  const args: string[] = []
  let current: { literal: string; expanded: string } | undefined
  let openQuote = ''
  let isRedirected = false
  function append(literal: string, expanded = literal): void {
    current ??= { literal: '', expanded: '' }
    current.literal += literal
    current.expanded += expanded
  }
  for (let at = 0; at < line.length; at++) {
    const [character, next] = [line.charAt(at), line.charAt(at + 1)]
    const variable = character === '$' && openQuote !== "'" && variablePattern.exec(line.slice(at))
    if (character === escapeCharacter && escapes(next, openQuote, shell)) {
      if (next !== '\n') append(next)
      at++
    } else if (character === openQuote || (openQuote === '' && /['"]/.test(character))) {
      openQuote = openQuote === '' ? character : ''
      append('')
    } else if (variable) {
      append(variable[0], env[variable[1] ?? variable[2] ?? ''] ?? variable[0])
      at += variable[0].length - 1
    } else if (openQuote === '' && /[ \t\n<>]/.test(character)) {
      const isDescriptor = /[<>]/.test(character) && /(^|\s)\d+$/.test(line.slice(0, at))
      if (current !== undefined && !isRedirected && !isDescriptor) args.push(current.expanded)
      isRedirected = /[<>]/.test(character) || (isRedirected && current === undefined)
      current = undefined
    } else {
      const isHome = character === '~' && next === '/' && current === undefined
      append(character, isHome ? env.HOME : undefined)
    }
  }
  return { args: [...args, current?.literal ?? ''], openQuote, isRedirected }
}

const variablePattern = /^\$(?:\{(\w+)\}|(?:env:)?(\w+))/

/** Returns whether the escape character has its special meaning before `next`. */
function escapes(next: string, openQuote: string, shell: ShellName): boolean {
  if (openQuote === "'") return shell === 'fish' && /['\\]/.test(next)
  return openQuote === '' || shell === 'powershell' || /[$`"\\\n]/.test(next)
}

/**
 * Returns the function that turns a candidate into the text to insert. zsh and fish quote that text
 * themselves. bash replaces only `replacedText`, the end of the line after a quote, `=` or `:`.
 */
export function createReplacer(
  shell: ShellName,
  { line, replacedText }: { line: string; replacedText: string },
): (candidate: string) => string {
  if (shell === 'powershell') return (candidate) => shellQuote(candidate, 'windows')
  if (shell !== 'bash') return (candidate) => candidate
  const { args, openQuote } = splitTypedLine(
    line.slice(0, line.length - replacedText.length),
    shell,
    {},
  )
  const keptLength = args.at(-1)?.length ?? 0
  return (candidate) => quoteForBash(candidate.slice(keptLength), openQuote)
}

function quoteForBash(text: string, openQuote: string): string {
  if (openQuote === '') return text.replace(/[^\w./:@%+,=\P{ASCII}-]/gu, '\\$&')
  // Only single quotes keep `!` from expanding the history.
  const quoted =
    openQuote === "'"
      ? text.replaceAll("'", "'\\''")
      : text.replace(/[$`"\\]/g, '\\$&').replaceAll('!', `"'!'"`)
  // bash closes the quote unless the text ends with that character.
  return quoted.endsWith(openQuote) ? quoted + openQuote : quoted
}
