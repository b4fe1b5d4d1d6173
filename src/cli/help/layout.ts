// This module lays out the text of help: wrapped paragraphs, and lists of terms with descriptions.

/** The width at which paragraphs are wrapped, which is the default width of most terminals. */
export const lineColumnsMax = 80

/** A narrower description would have only a few words in a line, so it goes below its term. */
const descriptionColumnsMin = 30

/** The indentation of a description that is below its term. It exceeds that of any flag. */
const descriptionIndent = ' '.repeat(10)

/** Splits text at spaces into lines of at most `width` columns. A longer word stays whole. */
function splitIntoLines(text: string, width: number): string[] {
  const lines: string[] = []
  for (const word of text.split(' ')) {
    const joined = `${lines.at(-1)} ${word}`
    if (lines.length > 0 && joined.length <= width) lines[lines.length - 1] = joined
    else lines.push(word)
  }
  return lines
}

/** Wraps each line of `text`, and puts `indent` before every resulting line. */
export const formatLines = (text: string, indent = '', width = lineColumnsMax): string =>
  text
    .split('\n')
    .flatMap((line) => splitIntoLines(line, width - indent.length))
    .map((line) => `${indent}${line}\n`)
    .join('')

/** Wraps `text` after `label`, such as a bullet, and aligns all lines with the first. */
export const formatLabeled = (label: string, text: string, width = lineColumnsMax): string =>
  label + formatLines(text, ' '.repeat(label.length), width).slice(label.length)

export interface Definition {
  /** The term with its indentation. */
  readonly term: string
  readonly description: string
}

/**
 * Formats terms with their descriptions aligned. Without a `width`, each term takes one line, so
 * that `grep` finds a term together with its description.
 */
export function formatDefinitions(rows: readonly Definition[], width = Infinity): string {
  const termColumns = Math.max(...rows.map(({ term }) => term.length)) + 3
  const fitsBeside = width - termColumns >= descriptionColumnsMin
  return rows
    .map(({ term, description }) =>
      fitsBeside
        ? formatLabeled(term.padEnd(termColumns), description, width)
        : `${term}\n${formatLines(description, descriptionIndent, width)}`,
    )
    .join('')
}

/** Replaces each Markdown link with its text, for a sentence that help shares with the manual. */
export const withoutLinks = (markdown: string): string =>
  markdown.replace(/\[([^\]]+)\]\([^)]+\)/g, '$1')
