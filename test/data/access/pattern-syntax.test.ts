// Tests which prefixes count as a pattern or a list, and what they were meant to select.
import { expect, test } from 'vitest'
import { describeKeyList, readAsPattern } from '../../../src/data/access/pattern-syntax.js'

test.each([
  ['/registry/*', ['/registry/']],
  ['/registry/**', ['/registry/']],
  ['/registry/*/*', ['/registry/']],
  ['/registry/.*', ['/registry/']],
  ['com.example.*', ['com.example.']],
  ['*', ['']],
  ['/registry/ /app/', ['/registry/', '/app/']],
  ['/registry /app', ['/registry', '/app']],
  ['registry/ app/', ['registry/', 'app/']],
  ['/registry/\u00a0/app/', ['/registry/', '/app/']],
  ['/a/*\n/b/*', ['/a/', '/b/']],
  ['/My App/ /b/', ['/My App/', '/b/']],
  ['/a/, /b/', ['/a/', '/b/']],
  [' /b/', ['/b/']],
  ...['/app/*/secrets/', '/app/*/', '/app/*.json', '^/app/', '[/x/', '/app/]', '["/x/"', '“/app/”']
    .concat('/x/;/app/', '/x/、/app/', '/{app,x}/', '/{app', 'x}/')
    .concat('/ap?/', '/[aw]pp/', '/db[1-3]/', '/(app|web)/')
    .map((prefix) => [prefix, []]),
])('%j was meant as %j', (prefix, meant) => {
  expect(readAsPattern(prefix)?.meant).toEqual(meant)
})

test.each([
  '/app/',
  '/My App/',
  '/Sales / Europe/',
  'GET /users',
  'cn=a, dc=b',
  '/a*b/',
  '/',
  '',
  '/routes/GET /users',
  '/users/{id}/',
  '/hosts/[::1]',
  '[prod]/',
  '/items[0]/',
  '/cache/page?id=1',
  '/My App (old)/',
  "/O'Neil/",
])('%j means what it says', (prefix) => {
  expect([readAsPattern(prefix), describeKeyList(prefix)]).toEqual([undefined, undefined])
})

test('a grant has the same rule for a list', () => {
  expect(describeKeyList('/registry/ /app/')).toMatch(/^a space is a part of the key/)
})
