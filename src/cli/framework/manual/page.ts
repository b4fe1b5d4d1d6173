// page.ts: what the manual says about one command beyond its declaration. Help prints it, and
// docs/commands.md is made from it (`npm run manual`), with what the examples really print. The
// files of this folder have the pages as plain text:
//
//     # member add      the words of the command
//     Paragraphs.       what it is for and what to know before using it
//     - a few words     an example: `every key below /app/`
//     < tsctl put a 1   what has to be there first: run for the manual, and shown nowhere
//     $ tsctl get a     a line for a shell, as typed
//     ! no end          why it is not run for the manual
//     * A sentence.     what scripts should know: exit codes, what is printed where
//
// The examples go from the simplest to the most useful, and run in this order against one empty
// server. Any line may go on in the next.

export interface ManualPage {
  readonly description: string
  readonly examples?: readonly Example[]
  readonly scriptNotes?: readonly string[]
}

export interface Example {
  readonly title: string
  readonly setup: string[]
  readonly commands: string[]
  skipReason?: string
}

/** By the words of the command. */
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
  for (const line of text.replace(/(?<=.)\n(?=.)(?![-<$!*]( |$))/gm, ' ').split('\n')) {
    const [, marker, rest = ''] = /^([-<$!*])(?: (.*))?$/.exec(line) ?? []
    const example = examples.at(-1)
    if (marker === undefined) description.push(line)
    else if (marker === '*') scriptNotes.push(rest)
    else if (marker === '-') examples.push({ title: rest, setup: [], commands: [] })
    else if (marker === '<') example?.setup.push(rest)
    else if (marker === '$') example?.commands.push(rest)
    else if (example !== undefined) example.skipReason = rest
  }
  return {
    description: description.join('\n').trim(),
    examples,
    ...(scriptNotes.length > 0 && { scriptNotes }),
  }
}
