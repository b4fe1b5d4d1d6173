// Finds the examples of a page of the manual: its `console` blocks, and the set-up that only the
// tests need, which is hidden from readers in a comment:
//
//     <!-- setup
//     tsctl put /app/name shop
//     -->

export interface Example {
  /** The lines that the user types. */
  readonly input: readonly string[]
  /** The transcript that the page shows, without indentation. It is undefined for set-up. */
  readonly shown: string | undefined
}

/** A block may be indented, as in a numbered list. */
const examplePattern = /^( *)(?:```console\n([\s\S]*?)\1```|<!-- setup\n([\s\S]*?)\1-->)/gm

export function findExamples(page: string): Example[] {
  return [...page.matchAll(examplePattern)].map(([, indent = '', block, setup = '']) => {
    const text = (block ?? setup).replace(new RegExp(`^${indent}`, 'gm'), '')
    return block === undefined
      ? { input: text.trimEnd().split('\n'), shown: undefined }
      : { input: inputLinesOf(text), shown: text }
  })
}

/** Replaces the transcript of each example for which `transcripts` has one. */
export function replaceTranscripts(
  page: string,
  transcripts: readonly (string | undefined)[],
): string {
  let index = 0
  return page.replace(examplePattern, (example, indent: string) => {
    const transcript = transcripts[index++]
    if (transcript === undefined) return example
    return `\`\`\`console\n${transcript}\`\`\``.replace(/^(?=.)/gm, indent)
  })
}

/** Returns the lines that start with `$ `, and their continuations after a backslash. */
function inputLinesOf(block: string): string[] {
  const lines: string[] = []
  for (const line of block.split('\n')) {
    if (line.startsWith('$ ')) lines.push(line.slice(2))
    else if (lines.at(-1)?.endsWith('\\')) lines.push(line)
  }
  return lines
}

/**
 * Grants the lease with the fixed ID that the examples use, because the ID from `lease grant` is
 * unpredictable.
 */
export async function grantExampleLease(endpoint: string): Promise<void> {
  const body = JSON.stringify({ ID: String(0x32695410dcc0ca06n), TTL: 3600 })
  await fetch(`http://${endpoint}/v3/lease/grant`, { method: 'POST', body })
}

/**
 * Joins the lines that form one command: continuations after a backslash, and a here-document up to
 * the line END.
 */
export function joinCommandLines(lines: readonly string[]): string[] {
  const commands: string[] = []
  let isOpen = false
  for (const line of lines) {
    if (isOpen) commands.push(`${commands.pop()}\n${line}`)
    else commands.push(line)
    isOpen = line.endsWith('\\') || (line !== 'END' && /<<END/.test(commands.at(-1) ?? ''))
  }
  return commands
}
