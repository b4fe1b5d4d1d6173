// These tests check the widths that depend on the runtime's version of Unicode.
import path from 'node:path'
import { runInNewContext } from 'node:vm'
import { build } from 'esbuild'
import { expect, test } from 'vitest'

const { outputFiles } = await build({
  entryPoints: [path.join(import.meta.dirname, '../../../../src/cli/output/text/common-width.ts')],
  bundle: true,
  write: false,
  globalName: 'measure',
})

/** The module reads the version once, so each version needs its own instance. */
const loadFor = (unicode: string): ((text: string) => number | undefined) =>
  runInNewContext(`${outputFiles[0]?.text}; measure.commonTextWidth`, {
    process: { versions: { unicode } },
  })

const texts = ['မန္တလေး', 'ខ្មែរ', 'क्ष', 'क़्ष', 'कु्क', 'কা্ক', 'क्က']

// string-width gave these widths on Node 20.5.1, 22.14.0 and 20.20.2, and on Bun 1.5.0.
test.each([
  ['15.0', [6, 4, 1, 1, 2, 3, 2]],
  ['16.0', [6, 4, 1, 1, 2, 3, 2]],
  ['17.0', [5, 3, 1, 1, 1, 2, 1]],
  ['18.0', [5, 3, 1, 1, 1, 2, 1]],
])('conjuncts are as wide as string-width says with Unicode %s', (unicode, widths) => {
  const widthOf = loadFor(unicode)
  expect(texts.map((text) => widthOf(text))).toEqual(widths)
})

test('a sequence with a code point that is reserved for emoji is declined', () => {
  const widthOf = loadFor('18.0')
  expect(widthOf('😀\u200d🔥')).toBe(2)
  expect(widthOf('😀\u200d\u{1fffd}')).toBeUndefined()
})
