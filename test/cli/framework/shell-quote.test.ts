// These tests check how arguments are quoted in the commands that tsctl prints and that its UIs
// show.
import { expect, test } from 'vitest'
import { shellQuote } from '../../../src/cli/framework/shell-quote.js'

test.each([
  ['/app/a=b', '/app/a=b', '/app/a=b'],
  ['', "''", '""'],
  ['=ls', "'=ls'", '"=ls"'],
  ["it's $HOME", "'it'\\''s $HOME'", '"it\'s $HOME"'],
])('quotes %j for POSIX shells and for Windows', (argument, posix, windows) => {
  expect([shellQuote(argument), shellQuote(argument, 'windows')]).toEqual([posix, windows])
})
