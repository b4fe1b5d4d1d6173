// Tests that the manual's commands can be pasted into zsh, where `#` begins no comment at the
// prompt. A block that begins with `#!` is a script file.
import { readFileSync } from 'node:fs'
import path from 'node:path'
import { expect, test } from 'vitest'
import { pages } from './pages.js'

function commandsOf(page: string): string[] {
  const text = readFileSync(path.join(import.meta.dirname, '../..', page), 'utf8')
  return [...text.matchAll(/^ *```(sh|console)\n(.*?)^ *```/gms)]
    .filter(([, , code = '']) => !/^ *#!/.test(code))
    .flatMap(([, language, code = '']) =>
      code.split('\n').filter((line) => language === 'sh' || /^ *\$ /.test(line)),
    )
}

test('no command has a comment', () => {
  const commands = pages.flatMap(commandsOf)
  const withoutQuotes = (line: string) => line.replace(/'[^']*'|"[^"]*"/g, 'text')
  expect(commands.length).toBeGreaterThan(500)
  expect(commands.filter((line) => /(^|\s)#/.test(withoutQuotes(line)))).toEqual([])
})
