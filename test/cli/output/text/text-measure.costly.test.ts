// This test checks the characters whose width is fixed against string-width.
import stringWidth from 'string-width'
import { expect, test } from 'vitest'
import { textWidth } from '../../../../src/cli/output/text/text-measure.js'

test('every character of the basic plane is as wide as string-width says', () => {
  const texts = Array.from({ length: 0x10000 }, (_, code) => `é${String.fromCharCode(code)}가`)
  expect(texts.filter((text) => textWidth(text) !== stringWidth(text))).toEqual([])
})
