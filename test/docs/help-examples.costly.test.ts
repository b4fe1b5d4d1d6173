// Tests that the examples whose output the help shows do print that output.
import { describe, expect, test } from 'vitest'
import { pages } from '../../src/cli/help/pages.js'
import { formattingHelp } from '../../src/cli/help/topics/formatting.js'
import { needsBash } from '../support/programs/system-programs.js'
import { findExamples } from './examples.js'
import { recordTranscripts } from './transcript.js'

const pagesWithOutput = Object.entries(pages).filter(([, { examples = [] }]) =>
  examples.some(({ outputLines }) => outputLines.length > 0),
)

describe('the output in the help is real', needsBash, () => {
  test('help formatting', async () => {
    const markdown = formattingHelp.replace(/^ {2}\$ .*\n(?: .*\n)*/gm, '  ```console\n$&  ```\n')
    const examples = findExamples(markdown)
    const commands = examples.flatMap(({ input }) => input).filter((it) => it.startsWith('tsctl'))
    expect(commands).toHaveLength(formattingHelp.split('$ tsctl').length - 1)
    const printed = await recordTranscripts(examples.map(({ input }) => input))
    expect(printed).toEqual(examples.map(({ shown }) => shown))
  })

  test.each(pagesWithOutput)('help %s', async (_name, { examples = [] }) => {
    const last = examples.findLastIndex(({ outputLines }) => outputLines.length > 0)
    const run = examples.slice(0, last + 1).filter(({ skipReason }) => skipReason === undefined)
    const printed = await recordTranscripts(run.flatMap((it) => [it.setupCommands, it.commands]))
    for (const [index, { commands, outputLines }] of run.entries()) {
      if (outputLines.length === 0) continue
      expect(printed[2 * index + 1]).toBe(`$ ${[...commands, ...outputLines].join('\n')}\n`)
    }
  })
})
