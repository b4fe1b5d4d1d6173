// Tests which empty alternatives make a regular expression match every key below /app/job/.
import { expect, test } from 'vitest'
import { hasAllMatchingEmptyAlternative } from '../../../../src/data/keyspace/search/empty-alternative.js'

test.each([
  ...['old|', '|old', 'a||b', '(old|)', '(?:|old)', '(?i)(old|)', '((a|)|b)', '(?<n>old|)+'],
  ...['^(old|)', '(old|)$', '^old|^', '^.*(old|).*$', '(old|).+', '(old|)[^/]*$', '(?=old|)'],
  ...['^/app/job/(old|)', '^/app/job/(old|).*$', '/(old|)', '(old|)/', '^/app/job/()', 'a\\\\|'],
  ...[
    '\\b(old|)\\b',
    '\\bold\\b|\\b\\b',
    '\\bold|\\b',
    'old\\b|\\b',
    '\\b(old|)$',
    '(\\b|_)(old|)',
  ],
  ...['^/app/job/(old\\b|\\b)', '/job/(\\b|old)'],
])('%s matches every key by mistake', (regex) => {
  expect(hasAllMatchingEmptyAlternative(regex, '/app/job/')).toBe(true)
})

test.each([
  ...['.*', '.', 'x*', '(old)?', '^/app/', 'job(s|)', 'task(s|)', '(|x)0$', '^(old|)$', 'a\\|'],
  ...['[|]', 'old|^$', '^/app/job/(old|)$', '^/app/job/(v1/|)(?!keep)', '^/app/job/(a|)[^/]*$'],
  ...[
    '(x|)[^q]$',
    '(x|).{40}',
    '\\bjob(s|)\\b',
    '\\b(old|new)\\b',
    '(\\b|_)job(\\b|_)',
    '\\bap\\b(x|)',
  ],
])('%s is meant', (regex) => {
  expect(hasAllMatchingEmptyAlternative(regex, '/app/job/')).toBe(false)
})

test('a prefix may lack its last slash', () => {
  expect(hasAllMatchingEmptyAlternative('^/app/job/(old|)', '/app/job')).toBe(true)
  expect(hasAllMatchingEmptyAlternative('job(s|)', '/app/job')).toBe(false)
})

test.each([
  ['(^|/)tmp/', 'tmp/'],
  ['(^|/)tmp/', 'tmp'],
  ['(^|/)tmp/', '/app/tmp/'],
  ['(?:/|^)(tmp|cache)(/|$)', 'cache/'],
  ['(^|-)tmp/.*', 'tmp/a/'],
  ['(^|/)(?=tmp/)', 'tmp/'],
  ['(^|/v1)/app/', '/app/'],
  ['(^|/)tmp/[^/]+', 'tmp/a'],
  ['(^|/)\\.git/', '.git/'],
  ['(^|/)\\w+\\.d/', 'conf.d/'],
  ['(^|[/:])名前/', '名前/'],
])('the ^ of %s is followed by required text, which the prefix %s has', (regex, prefix) => {
  expect(hasAllMatchingEmptyAlternative(regex, prefix)).toBe(false)
})

test.each([
  ['(^|^old)', 'tmp/'],
  ['(^|/)', 'tmp/'],
  ['(^|/).+', 'tmp/'],
  ['(^|/)(tmp|)', 'tmp/'],
  ['(^|/)(tmp/)?', 'tmp/'],
  ['(^|/)tmp/(old|)', 'tmp/'],
  ['(|/)tmp/', 'tmp/'],
  ['(^|/)/', '/app/'],
  ['(^|/)/[^/]+', '/app/'],
  ['(^|/)\\/\\w+', '/app/'],
  ['(^|/)/\\w+', '/app/'],
  ['(^|/)/.+/', '/app/'],
  ['(^|^/staging)/app/', '/app/'],
  ['(^|(^/a|^/b))/app/', '/app/'],
  ['(^|)/app/', '/app/'],
  ['(^)/app/', '/app/'],
  ['(^|^/old)/[^/]+/', '/app/'],
  ['(^|/)[^/]*/', 'tmp/'],
  ['(^|/)\\w+', 'tmp/'],
  ['(^|/)[^/]*(/|$)', 'tmp/'],
  ['(^|/)(tmp|[a-z]+)/', 'tmp/'],
])('%s matches every key below %s by mistake', (regex, prefix) => {
  expect(hasAllMatchingEmptyAlternative(regex, prefix)).toBe(true)
})
