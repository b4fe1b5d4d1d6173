// Tests that the README and the guides stay short, and that each guide begins with its procedures.
// What a reader only looks up belongs in docs/reference/.
import { readFileSync } from 'node:fs'
import path from 'node:path'
import { describe, expect, test } from 'vitest'
import { pages } from './pages.js'

const readmeWordsMax = 900
const guideWordsMax = 26_000
const wordsBeforeCommandMax = 100

const guides = pages.filter((page) => page.startsWith('docs/guides/'))
const textOf = (page: string) => readFileSync(path.join(import.meta.dirname, '../..', page), 'utf8')
const countWords = (text: string) => text.match(/\S+/g)?.length ?? 0

const codeMark = '\0'

/** Splits a page at the headings that match, after each code block is replaced by `codeMark`. */
function sectionsOf(page: string, heading: RegExp) {
  return textOf(page)
    .replace(/<!--[\s\S]*?-->/g, '')
    .replace(/```(\w*)\n[\s\S]*?```/g, (_, language) => (language === '' ? '' : codeMark))
    .split(heading)
    .slice(1)
    .map((section) => {
      const [title, ...lines] = section.split('\n')
      const [lead = '', ...rest] = lines.join('\n').split(codeMark)
      return { title, isTask: rest.length > 0, leadWords: countWords(lead) }
    })
}

test(`the README has at most ${readmeWordsMax} words`, () => {
  expect(countWords(textOf('README.md'))).toBeLessThanOrEqual(readmeWordsMax)
})

test(`the guides have at most ${guideWordsMax} words together`, () => {
  expect(countWords(guides.map(textOf).join('\n'))).toBeLessThanOrEqual(guideWordsMax)
})

describe.each(guides)('%s', (page) => {
  test(`has the first command of a task within ${wordsBeforeCommandMax} words`, () => {
    const tasks = [/^## /m, /^#+ /m].flatMap((heading) => sectionsOf(page, heading))
    expect(tasks.filter((it) => it.isTask && it.leadWords > wordsBeforeCommandMax)).toEqual([])
  })

  test('has its tasks before the sections without a command', () => {
    const sections = sectionsOf(page, /^## /m)
    const lastTask = sections.findLastIndex(({ isTask }) => isTask)
    expect(sections.filter(({ isTask }, index) => !isTask && index < lastTask)).toEqual([])
  })
})
