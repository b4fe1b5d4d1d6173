// Tests that each guide begins with its procedures. What a reader only looks up belongs at its end,
// or in docs/reference/.
import { readFileSync } from 'node:fs'
import path from 'node:path'
import { describe, expect, test } from 'vitest'
import { pages } from './pages.js'

const guides = pages.filter((page) => page.startsWith('docs/guides/'))

const codeMark = '\0'

/** A section is a task if it has a code block with a language. */
function sectionsOf(page: string) {
  return readFileSync(path.join(import.meta.dirname, '../..', page), 'utf8')
    .replace(/<!--[\s\S]*?-->/g, '')
    .replace(/```(\w*)\n[\s\S]*?```/g, (_, language) => (language === '' ? '' : codeMark))
    .split(/^## /m)
    .slice(1)
    .map((section) => ({ title: section.split('\n')[0], isTask: section.includes(codeMark) }))
}

describe.each(guides)('%s', (page) => {
  test('has its tasks before the sections without a command', () => {
    const sections = sectionsOf(page)
    const lastTask = sections.findLastIndex(({ isTask }) => isTask)
    expect(sections.filter(({ isTask }, index) => !isTask && index < lastTask)).toEqual([])
  })
})
