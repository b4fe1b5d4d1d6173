// This module parses the manual, which describes each command beyond its arguments and flags. Help
// prints the pages, and `npm run manual` generates docs/reference/commands.md from them with the
// real output of the examples. Pages are written in this plain-text format:
//
//     # member add      the name of the command
//     Paragraphs.       what the command does; help prints all but the first after the flags
//     - list all keys   the title of an example
//     < tsctl put a 1   a setup command, which is run for the docs but never shown
//     $ tsctl get a     a shell command line, as typed
//     > a               a line of the example's output that help shows; a test compares it
//     ! runs forever    the reason why the example is not run for the docs
//     * A sentence.     a note for scripts: exit codes, and what is printed where
//     + A sentence.     a special case, which only the reference prints; help points to it
//
// Examples are ordered from the simplest to the most useful, and run in that order against one
// initially empty server. Those of a group, such as `lease`, are shown only in the help.
// Any line may continue on the next line.

export interface ManualPage {
  readonly description: string
  readonly examples?: readonly Example[]
  readonly scriptNotes?: readonly string[]
  readonly specialCases?: readonly string[]
}

export interface Example {
  readonly title: string
  readonly setupCommands: string[]
  readonly commands: string[]
  readonly outputLines: string[]
  skipReason?: string
}

/** Parses manual text into pages, keyed by command name, such as `member add`. */
export function parsePages(text: string): Readonly<Record<string, ManualPage>> {
  const parts = text.split(/^# (.+)\n/m).slice(1)
  const names = parts.filter((_, index) => index % 2 === 0)
  return Object.fromEntries(
    names.map((name, index) => [name, parsePage(parts[2 * index + 1] ?? '')]),
  )
}

function parsePage(text: string): ManualPage {
  const description: string[] = []
  const examples: Example[] = []
  const scriptNotes: string[] = []
  const specialCases: string[] = []
  for (const line of text.replace(/(?<=.)\n(?=.)(?![-<$>!*+]( |$))/gm, ' ').split('\n')) {
    const [, marker, rest = ''] = /^([-<$>!*+])(?: (.*))?$/.exec(line) ?? []
    const example = examples.at(-1)
    if (marker === undefined) description.push(line)
    else if (marker === '*') scriptNotes.push(rest)
    else if (marker === '+') specialCases.push(rest)
    else if (marker === '-')
      examples.push({ title: rest, setupCommands: [], commands: [], outputLines: [] })
    else if (marker === '<') example?.setupCommands.push(rest)
    else if (marker === '$') example?.commands.push(rest)
    else if (marker === '>') example?.outputLines.push(rest)
    else if (example !== undefined) example.skipReason = rest
  }
  return {
    description: description.join('\n').trim(),
    examples,
    ...(scriptNotes.length > 0 && { scriptNotes }),
    ...(specialCases.length > 0 && { specialCases }),
  }
}
