// These tests check the estimate for irregular text, and for each version of Unicode.
import path from 'node:path'
import { runInNewContext } from 'node:vm'
import { build } from 'esbuild'
import { expect, test } from 'vitest'
import { estimateWidth } from '../../../../src/cli/output/text/width-estimate.js'

const { outputFiles } = await build({
  entryPoints: [
    path.join(import.meta.dirname, '../../../../src/cli/output/text/width-estimate.ts'),
  ],
  bundle: true,
  write: false,
  globalName: 'measure',
})

/** The module reads the version once, so each version needs its own instance. */
const loadFor = (unicode: string): typeof estimateWidth =>
  runInNewContext(`${outputFiles[0]?.text}; measure.estimateWidth`, {
    process: { versions: { unicode } },
  })

const texts = ['မန္တလေး', 'ខ្មែរ', 'क्ष', 'क़्ष', 'कु्क', 'কা্ক', 'क्က', 'a\u094dक']

// string-width gave these widths on Node 20.5.1, 22.14.0 and 20.20.2, and on Bun 1.5.0.
test.each([
  ['15.0', [6, 4, 1, 1, 2, 3, 2, 2]],
  ['16.0', [6, 4, 1, 1, 2, 3, 2, 2]],
  ['17.0', [5, 3, 1, 1, 1, 2, 1, 2]],
  ['18.0', [5, 3, 1, 1, 1, 2, 1, 1]],
])('conjuncts are as wide as string-width says with Unicode %s', (unicode, widths) => {
  const estimate = loadFor(unicode)
  expect(texts.map((text) => estimate(text))).toEqual(
    widths.map((width) => ({ width, isExact: true })),
  )
})

test('a sequence with a code point that is reserved for emoji is not exact', () => {
  expect(estimateWidth('😀\u200d🔥')).toEqual({ width: 2, isExact: true })
  expect(estimateWidth('😀\u200d\u{1fffd}').isExact).toBe(false)
})

test.each([
  ['half a flag', '🇩', 1],
  ['a lone skin tone', '🏽', 2],
  ['a stray selector', 'a\ufe0f', 1],
  ['a doubled selector', '❤\ufe0f\ufe0f', 2],
  ['a selector after a skin tone', '👍🏽\ufe0f', 2],
  ['a lone jamo', '\u1100', 2],
  ['the end of an Arabic verse', '\u06dd١', 2],
  ['a Javanese conjunct', 'ꦏ꧀ꦱ', 3],
])('%s does not change how the rest of its line is measured', (_, text, width) => {
  expect(estimateWidth(`ที่นี่ 🇩🇪 ${text}`)).toEqual({ width: 6 + width, isExact: false })
})
