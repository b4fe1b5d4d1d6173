// Tests that edits of the contexts file leave each comment with its context.
import { expect, test } from 'vitest'
import { applyContextEdit, type ContextEdit } from '../../../../src/cli/runtime/contexts/edit.js'

const parts = {
  start: '# my clusters\ncontexts:\n',
  test: '  # safe to wipe\n  test:\n    endpoints: a:1\n',
  stage: '  stage:\n    endpoints: b:1\n    # user: old\n',
  prod: '\n  # production:\n  #\n  # ask first\n  prod:\n    endpoints: c:1\n    # user: root\n',
  end: '  # old:\n  #   endpoints: d:1\n\n# the default\ncurrent: none\n',
}
const text = Object.values(parts).join('')
const apply = (before: string, edit: ContextEdit): string => applyContextEdit(before, edit, 'f')

test.each(['test', 'stage', 'prod'] as const)('removing %s removes only its own lines', (name) => {
  expect(apply(text, { kind: 'remove', name })).toBe(text.replace(parts[name], ''))
})

test('another edit moves no comment', () => {
  expect(apply(text, { kind: 'use', name: 'prod' })).toBe(text.replace('none', 'prod'))
})

test('a comment that a blank line separates from the removed context stays', () => {
  const before = 'contexts:\n  # Europe\n\n  # first\n  a: {}\n  # second\n  b: {}\n'
  const after = apply(before, { kind: 'remove', name: 'a' })
  expect(after).toBe('contexts:\n  # Europe\n\n  # second\n  b: {}\n')
})

test('the comment at the top of the file stays when the current context is removed', () => {
  const before = '# my clusters\ncurrent: a\ncontexts:\n  a: {}\n  b: {}\n'
  expect(apply(before, { kind: 'remove', name: 'a' })).toBe('# my clusters\ncontexts:\n  b: {}\n')
})

test('the file stays valid when its only context is removed and another is added', () => {
  const emptied = apply('contexts:\n  # mine\n  a: {}\n  # last\n# end\n', {
    kind: 'remove',
    name: 'a',
  })
  const after = apply(emptied, { kind: 'set', name: 'b', fields: { endpoints: 'b:1' } })
  expect(after).toMatch(/b:1.*# last.*# end/s)
  expect(after).not.toContain('mine')
})
