// Tests that the manual has the same exit codes, variables and formats as the help topics.
import { readFileSync } from 'node:fs'
import { expect, test } from 'vitest'
import { generatedParts, startMarker, topicPages, withTopicTables } from './topic-tables.js'

const pages = topicPages.map((page) => readFileSync(page, 'utf8'))

test('the tables of the help topics are up to date (npm run manual)', () => {
  const remedy =
    'edit the topic in src/cli/help/topics/ instead of the page, ' +
    'and run `npm run manual -- help`'
  for (const page of pages) expect(page, remedy).toBe(withTopicTables(page))
})

test('every generated part has its place on a page', () => {
  const markers = [...generatedParts.keys()].map(startMarker)
  expect(
    markers.filter((marker) => !pages.some((page) => page.includes(marker))),
    'add each comment and an <!-- end --> to one of the `topicPages`',
  ).toEqual([])
})
