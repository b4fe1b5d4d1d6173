// Tests the guards that `del` adds to `in`, `matches` and conditions with spaces.
import { beforeEach, expect, test } from 'vitest'
import { withStoredValues } from '../../output/selection/stored-values.js'

const { resultOf, store } = withStoredValues({
  '/j/1': { state: 'running', owner: 'Ann Lee', error: 'read timeout', db: { port: 1 } },
  '/j/2': { state: 'done', owner: 'a,b', error: null, mode: 'fast' },
  '/j/3': 'state: failed\nowner: bob\nmode: Fast\n',
  '/j/4': { other: 1 },
})
beforeEach(async () => void (await store()))

const del = (condition: string, flags = '') =>
  resultOf(`del /j/ --prefix --where '${condition}' ${flags}`)
const listNames = async () =>
  (await resultOf('get /j/ --prefix --columns name')).slice('0 | '.length)

test.each([
  ['.state in (done, failed)', '', '1 4'],
  ['.state matches ^(done|failed)$', '', '1 4'],
  ['key matches ^/j/(1|2)', '', '3 4'],
  // A key that lacks the field stays.
  ['.state notin (running, done)', '', '1 2 4'],
  ['.state not matches ^run', '', '1 4'],
  ['.state not matches ^(running|lost)$', '', '1 4'],
  ['key not matches ^/j/none', '--dry-run', '1 2 3 4'],
  ['.state not matches /running/', '--literal', '4'],
  ['.error not matches timeout', '', '1 3 4'],
  ['.error not matches ^timeout', '', '3 4'],
  ['.state not matches (?i)RUNNING', '', '1 4'],
  ['.state not matches \\$USD|done', '', '2 4'],
  ['.owner!=Ann Lee', '', '1 4'],
  ['.owner != a,b', '', '2 4'],
  ['.owner notin ("Eve Roe", "c;d")', '', '4'],
  ['.owner!=Eve Roe', '--literal', '4'],
  ['.state not matches $KEEP', '--literal', '4'],
  ['.state not matches runing', '--literal', '4'],
])('%s %s leaves %s', async (condition, flags, names) => {
  expect(await del(condition, flags)).toMatch(/^0 /)
  expect(await listNames()).toBe(names)
})

test.each([
  ...['^', '.*', '^(old|)$', 'x?'].flatMap((it) => [
    [`.state matches ${it}`, /^128 .*matches the empty text/],
    [`.state not matches ${it}`, /^128 .*matches the empty text/],
  ]),
  ['key matches ^/j/(old|)', /^128 .*one of its alternatives is empty/],
  ['KEY matches ^/j/(old|)', /^128 .*one of its alternatives is empty/],
  ['.state != ', /^128 .*is empty/],
  ['.state notin (done, )', /^4 .*is empty/],
  ['.state matches (', /^4 .*Unterminated group/],
  ...['!= $KEEP', 'notin (done, $KEEP)', 'notin ("$KEEP")', 'not matches ^$KEEP'].map((it) => [
    `.state ${it}`,
    /^4 .*unexpanded variable/,
  ]),
  ['.state notin (done, runing)', /^4 .*also selects "running"/],
  ['.state notin ("runing now")', /^4 .*also selects "running"/],
  ['.state not matches ^(done|runing)$', /^4 .*also selects "running"/],
  ...[
    '/running/',
    '`running`',
    'running ',
    'running | done',
    'done|/running/',
    '(running, done)',
  ].map((it) => [`.state not matches ${it}`, /^4 .*also selects "running"/]),
  ...['(running,done)', '[running, done]', '["running","done"]'].map((it) => [
    `.state!=${it}`,
    /^4 .*write 'value.state notin \(running, done\)'/,
  ]),
  ['.state not matches ^(done|runnin)$', /^4 .*also selects "running"/],
  ...['key.1!=/j', 'key.1!=j/', 'key.-1 notin (/1, /2)', 'key.1=j/'].map((it) => [
    it,
    /^4 .*write a segment without "\/"/,
  ]),
  ...['NOT in (done)', 'is in (done)', 'not = done', '+ .n > 5'].map((it) => [
    `.state ${it}`,
    /^4 .*no value has the field/,
  ]),
  ['.error not matches timout', /^4 .*also selects "read timeout"/],
  ['.mode notin (fast)', /^4 .*also selects "Fast"/],
  ['.mode not matches fast', /^4 .*also selects "Fast"/],
  ['.owner!=Eve Roe', /^4 .*which no key has; write 'value.owner notin \("Eve Roe"\)'/],
  ['.owner notin (c;d)', /^4 .*which no key has/],
  ['.state!=running,done', /^4 .*write 'value.state notin \(running, done\)'/],
  ['.db notin (main, other)', /^4 .*has an object in value.db/],
  ['lease notin (0, none)', /^4 .*lease is never "none"/],
  ['key.3!=x', /^4 .*no key has the segment/],
  ['.key!=x', /^4 .*write key for/],
  ['modRevision<2020-01-01', /^4 .*cannot be judged/],
])('%s deletes nothing', async (condition, error) => {
  expect(await del(condition)).toMatch(error)
  expect(await listNames()).toBe('1 2 3 4')
})
