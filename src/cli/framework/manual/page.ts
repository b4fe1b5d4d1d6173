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

export interface Page {
  readonly about: string
  readonly examples?: readonly Example[]
  readonly scripts?: readonly string[]
}

export interface Example {
  readonly what: string
  readonly before: string[]
  readonly run: string[]
  onlyShown?: string
}

/** By the words of the command. */
export function pagesIn(text: string): Readonly<Record<string, Page>> {
  const parts = text.split(/^# (.+)\n/m).slice(1)
  const names = parts.filter((_, at) => at % 2 === 0)
  return Object.fromEntries(names.map((name, at) => [name, pageIn(parts[2 * at + 1] ?? '')]))
}

function pageIn(text: string): Page {
  const about: string[] = []
  const examples: Example[] = []
  const scripts: string[] = []
  for (const line of text.replace(/(?<=.)\n(?=.)(?![-<$!*]( |$))/gm, ' ').split('\n')) {
    const [, mark, rest = ''] = /^([-<$!*])(?: (.*))?$/.exec(line) ?? []
    const example = examples.at(-1)
    if (mark === undefined) about.push(line)
    else if (mark === '*') scripts.push(rest)
    else if (mark === '-') examples.push({ what: rest, before: [], run: [] })
    else if (mark === '<') example?.before.push(rest)
    else if (mark === '$') example?.run.push(rest)
    else if (example !== undefined) example.onlyShown = rest
  }
  return { about: about.join('\n').trim(), examples, ...(scripts.length > 0 && { scripts }) }
}
