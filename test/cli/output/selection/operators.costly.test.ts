// Tests `in`, `matches`, the spaces around an operator, and Unix times.
import { describe } from 'vitest'
import { withStoredValues } from './stored-values.js'

const seconds = 1_600_000_000
const otherNumbers = ['0', '86400', '20200131', '20200131120000', `-${seconds}`, '1.6e9']
const otherTexts = [`"0${seconds}"`, '"0000000012"', `"${seconds}.5"`]

const { check } = withStoredValues({
  '/j/1': { state: 'failed', owner: 'Lee, Ann', tags: ['a', 'b'], error: 'read timeout', n: 50 },
  '/j/2': { state: 'lost', owner: 'say "(à)"', tags: ['c', { d: 1 }], error: null, n: 5 },
  '/j/3': { state: 'done', owner: 'voilà', tags: [], error: 'disk\nfull', s: ' x', dir: '~/tmp' },
  '/j/4': { note: 'sign in (later)', 'logged in': true, s: 'x', sum: 'a=b' },
  '/t/1': { at: seconds },
  '/t/2': `{"at":${seconds}123}`,
  '/t/3': `{"at":${seconds}123456}`,
  '/t/4': `{"at":"${seconds}123456789"}`,
  '/t/5': { at: seconds + 0.5 },
  '/t/6': { at: 9_000_000_000 },
  [`/e/${seconds}`]: `${seconds}\n`,
  [`/e/${seconds}.5`]: '9000000000000',
  ...Object.fromEntries(
    [...otherNumbers, ...otherTexts].map((it, n) => [`/o/${n}`, `{"at":${it}}`]),
  ),
})

const where = (condition: string, flags = '') =>
  `find /j --columns name --where '${condition}' ${flags}`

describe('in', () => {
  check([
    [where('value.state in (failed, lost)'), '0 | 1 2'],
    [where('value.state in(failed,lost,queued)'), '0 | 1 2'],
    [where('value.state  in  (  done  ) '), '0 | 3'],
    [where('value.state notin (failed, lost)'), '0 | 3 4'],
    [where('value.state not in (failed, lost)'), '0 | 3 4'],
    [where('value.owner in ("Lee, Ann", "say ""(à)""", voilà)'), '0 | 1 2 3'],
    [where('value.tags in (b, x)'), '0 | 1'],
    [where('value.tags notin (b, x)'), '0 | 2 3 4'],
    [where('value.state in (failed, lost)', '--where value.state=lost'), '0 | 2'],
    [`find /j --require 'value.state notin (queued, held)'`, /^7 \| \/j\/4 \| .*1 of 4 rows/],
    [`find /j --require 'value.state in (failed, lost, done)'`, /^7 \| \/j\/4 \| /],
    [`member list --where 'isLearner in (TRUE, False)' --count-only`, '0 | 1'],
    [`member list --where 'isLearner in (false, maybe)'`, /^4 .*isLearner is never "maybe"/],
    ...['()', '(a,)', '(, a)', '(a, "")'].map((it) => [where(`.state in ${it}`), /^4 .*is empty/]),
    ...['(a b)', '(a', '(a(b))', '(a"b)', '("a"b)', '(a\nb)'].map((it) => [
      where(`.state in ${it}`),
      /^4 .*needs double quotes/,
    ]),
    [where('.state in (a),.owner in (b)'), /^4 .*nothing may follow/],
    [where('.state in a'), /^4 .*FIELD in \(A, B\)/],
    [where('.state in (done, faild)', '--expect-count 1'), /^4 .*"faild".*one has "failed"/],
    [where('.state in (done, Done)', '--expect-count 1'), '0 | 3'],
  ])
})

describe('matches', () => {
  check([
    [where('value.error matches timeout'), '0 | 1'],
    [where('value.error not matches timeout'), '0 | 2 3 4'],
    [where('value.error matches (?i)TIMEOUT|full$'), '0 | 1 3'],
    // The three engines handle a simple expression, a repetition and a lookahead.
    ...['^full', '^f\\w+', '^(?=f)\\w+', 'disk$', 'd\\w+$'].flatMap((it) => [
      [where(`value.error matches ${it}`), '0'],
      [where(`value.error matches (?m)${it}`), '0 | 3'],
    ]),
    [where('value.tags matches ^[bc]$'), '0 | 1 2'],
    [where('value.tags not matches ^b$'), '0 | 2 3 4'],
    [where('value.error matches ^$'), '0 | 2 4'],
    [where('value.n matches ^5$'), '0 | 2'],
    [where('key not matches /[12]$'), '0 | 3 4'],
    [`find /j --require 'value.error not matches full'`, /^7 \| \/j\/2 \/j\/3 \/j\/4 \| /],
    [where('value.error matches '), /^4 .*expression is empty/],
    [where('value.error not matches', '--literal'), /^4 .*expression is empty/],
    [where('value.error matches ('), /^4 .*Invalid regular expression: Unterminated group/],
    [where('value matches "done"'), /^4 .*without quotes, or add --literal/],
    [`find /j --where 'value matches '\\''done'\\'`, /^4 .*without quotes/],
    [where('value matches "done"', '--literal'), '0 | 3'],
    [where('value matches "state":"done"'), '0 | 3'],
  ])
})

describe('the spaces and the first operator', () => {
  check([
    [where('value.n > 25'), '0 | 1'],
    [where('value.n <=  5'), '0 | 2'],
    [where('value.state = done'), '0 | 3'],
    [where('value.state != done'), '0 | 1 2 4'],
    [where('value.state = '), '0 | 4'],
    [where('value.s = x'), '0 | 4'],
    [where('value.s= x'), '0 | 3'],
    [where('value.n => 25'), /^4 .*write >= to compare/],
    [where('value.n ~= 25'), /^4 .*invalid condition/],
    [where('value.note=sign in (later)'), '0 | 4'],
    [where('value.note!=a matches b'), '0 | 1 2 3 4'],
    [where('value.logged in in (true)'), '0 | 4'],
    [where('value.logged in=true'), '0 | 4'],
    [where('value.sum in (a=b, a>b)'), '0 | 4'],
    [where('value.sum matches a=b', '--literal'), '0 | 4'],
    [where('value.note matches sign in (.)later'), '0 | 4'],
    [where('value.dir=~/tmp'), '0 | 3'],
  ])
})

describe('a Unix time', () => {
  const at = (condition: string) => `find /t --columns name --where 'value.at${condition}'`
  check([
    [at('<now-7d'), '0 | 1 2 3 4 5'],
    [at('<=2020-09-13T12:26:40Z'), '0 | 1'],
    [at('<=2020-09-13T12:26:40.123Z'), '0 | 1 2'],
    [at('<2020-09-13T12:26:40.123456789Z'), '0 | 1 2 3'],
    [at('>=2020-09-13T12:26:40.5Z'), '0 | 5 6'],
    [at('>9000000000'), '0 | 2 3 4'],
    ['find /t --columns name --sort-by value.at', '0 | 1 5 6 2 3 4'],
    [`find /e --where 'value<now'`, `0 | /e/${seconds}`],
    [`find /e --where 'key.-1>2020-09-13T12:26:40Z'`, `0 | /e/${seconds}.5`],
    [`find /e --where 'name<now'`, /^4 \| Error: 2 rows cannot be judged/],
    [`find /o --where 'value.at<now'`, /^4 \| Error: 9 rows cannot be judged/],
  ])
})
