// Tests where the excerpts of two different texts begin, and what counts as a further difference.
import { expect, test } from 'vitest'
import { showDifferences } from '../../../../src/cli/output/changes/differences.js'

const show = (before: string, after: string, maxBytes = 60) =>
  showDifferences([Buffer.from(before), Buffer.from(after)], { maxBytes, maxParts: 1 })

test.each(['🇯🇵', '👨‍👩‍👧', '👍🏽'])('an excerpt does not begin within %s', (emoji) => {
  for (let maxBytes = 24; maxBytes < 60; maxBytes += 3) {
    const [before] = show(`${emoji.repeat(12)}a`, `${emoji.repeat(12)}b`, maxBytes)
    expect(before.replaceAll(emoji, '')).toBe('…a')
  }
})

test('a word of another alphabet is one difference, like an English word', () => {
  const [english, russian] = ['abc', 'абв'].map(([a, b, c]) => {
    const middle = c.repeat(60)
    return show(`${a}${middle}${a}`, `${b}${middle}${b}`)[1].includes('more')
  })
  expect({ english, russian }).toEqual({ english: false, russian: false })
  const middle = 'слово '.repeat(10)
  expect(show(`а ${middle}а`, `б ${middle}б`)[1]).toMatch(/ \(\+1 more\)$/)
})
