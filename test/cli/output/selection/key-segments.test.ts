// Tests the fields `key.N`, and the short paths that may mean a field of the row.
import { describe } from 'vitest'
import { withStoredValues } from './stored-values.js'

const { check } = withStoredValues({
  '/services/eu/api': { state: 'up', version: 7 },
  '/services//us/web/': { state: 'down' },
  '/services/x': 'text',
  'job::10::a/b': '',
  'job::9': '',
})

describe('a segment', () => {
  check([
    [
      'get /services/eu/api --columns key.1,key.3,key.-1,key.-3',
      '0 | services\tapi\tapi\tservices',
    ],
    ['find /services --columns key.3 -w jsonl', '0 | {"key.3":"web"} {"key.3":"api"} {}'],
    [`find /services --where 'key.2 in (eu, us)' --columns key.-1`, '0 | web api'],
    ['find /services --where key.3=', '0 | /services/x'],
    ['find /services --sort-by .state,key.-1 --columns key.2', '0 | us eu x'],
    ['find /services --count-by TOP:key.1', '0 | services\t3'],
    ['find job --separator :: --sort-by key.2 --columns key.-1', '0 | 9 a/b'],
    ['get job::10::a/b --columns key.-1', '0 | b'],
    ['history /services/x --columns key.2', '0 | x'],
    ['del /services/ --prefix --where key.3!=api --dry-run', '0 | /services//us/web/'],
    ['ls /services/eu --columns key.1,key.-1', '0 | services\tapi'],
    ['ls /services --where key.-1=eu --columns name', '0 | eu/'],
    ['du /services --where key.2=eu --columns key.-1', '0 | eu'],
    ['ls job --separator :: --columns key.-1', '0 | 10 9'],
    ['find /services --columns key.0', /^4 .*key.1 is the first segment/],
    ['find /services --columns key.a', /^4 .*only segments such as key.1/],
    ['member list --columns key.1', /^4 .*unknown column "key.1"/],
    ['find /services --where key.4=a', /^0 \| no key has the segment key.4/],
    ['find /services --where key.4=a --strict', /^1 /],
    ['find /services --where key.-4=a --expect-count 0', /^4 .*no key has the segment key.-4/],
    [`find /services --where name=x --where 'key.3 matches a' --expect-count 0`, '0'],
    ['get /services/x --columns name, key.1', /^128 .*a space ends the list/],
  ])
})

describe('a short path', () => {
  check([
    ['find /services --where .version=7', '0 | /services/eu/api'],
    ['find /services --where .key=a', /^4 .*write key for the field of the row, or value.key if/],
    ['find /services --columns .value.state', /^4 .*write value.state .*or value.value.state /],
    ['find /services/x --sort-by .modRevision', /^4 .*write modRevision /],
    ['get /services/eu/api --default 1 --columns .key', /^4 .*write key /],
    ['find /services --where value.key=a', /^0 \| no value has the field value.key/],
    ['get /services/x --columns key, .state', /^128 .*a space ends the list/],
  ])
})
