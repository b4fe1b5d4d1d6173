// This test checks that string-width gives the same widths after the bundler has changed it.
import { readFileSync, writeFileSync } from 'node:fs'
import { createRequire } from 'node:module'
import path from 'node:path'
import stringWidth from 'string-width'
import { expect, test } from 'vitest'
import { withShortPattern } from '../../packaging/short-emoji.mjs'
import { testDir } from '../support/disks/test-dirs.js'

async function importChangedLibrary(): Promise<typeof stringWidth> {
  const library = createRequire(import.meta.url).resolve('string-width')
  const source = withShortPattern(readFileSync(library, 'utf8'))
  expect(source).not.toContain(String.raw`/^\p{RGI_Emoji}`)
  const file = path.join(testDir(), 'library.mjs')
  const resolved = (_: string, id: string) =>
    `from ${JSON.stringify(createRequire(library).resolve(id))}`
  writeFileSync(file, source.replaceAll(/from '(.+)'/g, resolved))
  return (await import(file)).default
}

test('the short pattern changes the width of no form of an emoji', async () => {
  const bundledWidth = await importChangedLibrary()
  const characters = Array.from({ length: 0x20000 }, (_, code) => String.fromCodePoint(code))
  const emoji = characters.filter((it) => /\p{Extended_Pictographic}|\p{Emoji}/u.test(it))
  const scotland = '\u{e0067}\u{e0062}\u{e0073}\u{e0063}\u{e0074}\u{e007f}'
  const endings = ['', '\ufe0f', '\ufe0f\u20e3', '🏻', '🏿', '🇪', '🇿', scotland]
  const joined = ['', '\u200d♀\ufe0f', '\u200d🔥', '\u200d🦰', '\u200d🌈']
  const texts = emoji.flatMap((it) =>
    endings.flatMap((ending) => joined.map((rest) => it + ending + rest)),
  )
  expect(texts.filter((text) => bundledWidth(text) !== stringWidth(text))).toEqual([])
})
