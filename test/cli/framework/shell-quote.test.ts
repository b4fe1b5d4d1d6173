// Quoting of arguments in the commands that tsctl prints and that its UIs show.
import { expect, test } from 'vitest'
import { shellQuoted } from '../../../src/cli/framework/shell-quote.js'

test.each([
  ['/app/a=b', '/app/a=b', '/app/a=b'],
  ['', "''", '""'],
  ['=ls', "'=ls'", '"=ls"'],
  ["it's $HOME", "'it'\\''s $HOME'", '"it\'s $HOME"'],
])('%j', (argument, posix, windows) => {
  expect([shellQuoted(argument), shellQuoted(argument, 'windows')]).toEqual([posix, windows])
})
