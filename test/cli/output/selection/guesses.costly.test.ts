// Tests the misspelled texts that a check refuses, and the advice in refusals.
import { describe, expect, test } from 'vitest'
import { withStoredValues } from './stored-values.js'

const { resultOf, check } = withStoredValues({
  '/j/1': { state: 'running', tag: 'v1.2.0', owner: 'Ann Lee', tags: ['daily'], n: 1 },
  '/j/2': { state: 'failed', tag: 'v112', owner: "O'Neil", n: 'n/a' },
  '/j/3': { state: 'rerun', tag: '"x"y', status: 'Ready', node: 'node1' },
  '/bad/1': '{"n":',
  '/bad/2': '{"n":',
})

describe('a misspelled text', () => {
  check([
    ...['--expect-count 0', '--exit-code', '--count-only'].map((flag) => [
      `find /j --where value.state=faild ${flag}`,
      /^4 .*no row has the text "faild" in value.state, but one has "failed"/,
    ]),
    ['find /j --require value.state!=faild', /^4 .*one has "failed"/],
    ['find /j --where value.tags=daliy --expect-count 0', /^4 .*one has "daily"/],
    ['wait /j/ --prefix --deleted --where value.state=faild', /^4 .*one has "failed"/],
    ['del /j/ --prefix --where value.state=faild', /^4 .*nothing deleted.*one has "failed"/],
    ['find /j --where value.state=faild', '0'],
    ['find /j --where value.state=faild --expect-count 0 --literal', '0'],
    ['find /j --where value.state=queued --expect-count 0', '0'],
    ['find /j --where value.node=node2 --expect-count 0', '0'],
    [`find /j --where 'value.status=Not Ready' --expect-count 0`, '0'],
  ])
})

describe('--count-only', () => {
  check([
    ['get /j/ --prefix --where value.stat=done --count-only', /^4 .*one has "state"/],
    [`find /j --value '*running*' --count-only`, /^4 .*has no wildcards/],
    ['find /j --where value.state=queued --count-only', '0 | 0'],
    ['find /j --where value.priority=high --count-only', /^0 \| 0 \| no value has the field/],
    ['get /j --where value.state=failed --count-only', /^0 \| 0/],
  ])
})

const offerIn = (result: string) => /write ('.*'); /.exec(result)?.[1]

test.each([
  ['.state=running,failed', `'value.state in (running, failed)'`, '1 2'],
  ['.state!=running|failed', `'value.state notin (running, failed)'`, '3'],
  ['.state="running","failed"', `'value.state in (running, failed)'`, '1 2'],
  [".owner=Ann Lee,O'Neil", `'value.owner in ("Ann Lee", O'\\''Neil)'`, '1 2'],
  ['.state=run*', `'value.state matches ^run'`, '1'],
  ['.state!=*run*', `'value.state not matches run'`, '2'],
  ['.tag=v1.2*', `'value.tag matches ^v1\\.2'`, '1'],
  ['.tag=*"x"*', `'value.tag matches \\"x"'`, '3'],
  ['.state=~run', `'value.state matches run'`, '1 3'],
  ['.state =~ ^re', `'value.state matches ^re'`, '3'],
  ['.state=~"failed|rerun"', `'value.state matches failed|rerun'`, '2 3'],
  ['.state=run*,failed', `'value.state matches ^run|^failed$'`, '1 2'],
  ['.state in (rerun, running|lost)', `'value.state in (rerun, running, lost)'`, '1 3'],
])('the refusal of %s offers %s, which works', async (condition, offer, names) => {
  const refusal = await resultOf(`find /j --where '${condition.replaceAll("'", "'\\''")}'`)
  expect([refusal[0], offerIn(refusal)]).toEqual(['4', offer])
  expect(await resultOf(`find /j --columns name --where ${offer}`)).toBe(`0 | ${names}`)
})

test.each(['value.n=1', '.n > 1', 'key.2=1', 'version=1', 'a and b'])(
  'no list is offered for the item %s',
  async (item) => {
    const refusal = await resultOf(`find /j --where 'value.state=failed,${item}'`)
    expect(refusal).toMatch(/^4 .*each further condition needs its own flag/)
    expect(offerIn(refusal)).toBeUndefined()
  },
)

test.each([
  [`find /j --where 'value.state>3'`, false],
  [`find /j --where 'value.n>3'`, true],
  [`get /j/ --prefix --count-only --where 'value.state>3'`, false],
  [`get /j/ --prefix --count-only --where 'value.n>3'`, true],
  ['find /bad --count-by value.n', false],
  ['find /bad --where version=1 --count-by value.n', false],
  ['find / --count-by value.n', true],
  ['find /bad --sort-by value.n --limit 1', false],
  ['find /j --sort-by value.n --limit 1', true],
])('%s offers --allow-unjudged: %s', async (line, isOffered) => {
  const result = await resultOf(line)
  expect(result).toMatch(/^4 .*cannot be judged/)
  expect(result.includes('--allow-unjudged')).toBe(isOffered)
})
