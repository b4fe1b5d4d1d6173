// Tests the removal of user info from URLs whose passwords are not percent-encoded.
import { expect, test } from 'vitest'
import {
  findUrlLogins,
  listWithoutUserInfo,
  withoutUserInfo,
} from '../../src/platform/user-info.js'

const passwords = ['pw', 'p@w', 'p/w', '12@w', 'p#w', 'p?w', 'p:w', 'p"w', 'p w', 'p\nw', '']

test.each([
  ['http://', 'host:2379'],
  ['https://', '[::1]:2379/path'],
  ['HTTP://', 'host:2379@42'],
  ['http://', 'host:2379/a@b'],
])('the user info of %s%s is removed', (scheme, rest) => {
  expect(withoutUserInfo(`${scheme}root@${rest}`)).toBe(scheme + rest)
  for (const password of passwords)
    expect(withoutUserInfo(`${scheme}root:${password}@${rest}`)).toBe(scheme + rest)
})

test.each(['root:pw', 'https:/root:pw', 'https//root:pw', '***:***'])(
  '%s@host:2379 does not become an endpoint without TLS',
  (start) => expect(withoutUserInfo(`${start}@host:2379`)).toBe('***:***@host:2379'),
)

test('the user info of a URL without a port is removed', () => {
  for (const password of ['pw', 'p@w', 'p/w', 'p#w'])
    expect(withoutUserInfo(`https://key:${password}@s3.test/a`)).toBe('https://s3.test/a')
})

test.each([
  'http://host:2379',
  'http://host:2379/a@b',
  'http://host:2379@42',
  'https://s3.test/a@b',
  'backup@25:99',
  'unix:///run/a@b:1',
  'unixs:@abstract',
])('%s is unchanged', (url) => {
  expect(withoutUserInfo(url)).toBe(url)
  expect(listWithoutUserInfo(`${url},${url}`)).toBe(`${url},${url}`)
})

test('a password in a list may contain commas', () => {
  for (const password of [...passwords, 'p,w', 'p,,w,', ',p@q,w']) {
    const list = `a:1,http://u:${password}@b:2, u:${password}@c:3,"http://u:${password}@d:4"`
    expect(listWithoutUserInfo(list)).toBe('a:1,http://b:2, ***:***@c:3,"http://d:4"')
  }
})

test.each([
  ['http://a:12/w@b:2', 'http://a:12'],
  ['http://u:pw@a:12?w@b:2', 'http://a:12'],
  ['http://a:12,w@b:2', 'http://a:12,***:***@b:2'],
])(
  '%s keeps the host that a URL parser finds, and loses what may be a password',
  (list, result) => {
    expect(listWithoutUserInfo(list)).toBe(result)
  },
)

test.each([
  'http://a:1 http://u:pw@b:2',
  'http://u:pw@a:1\nhttp://u:pw@b:2',
  'http://a:1;u:pw@b:2',
])('%j does not become its last endpoint', (list) =>
  expect(listWithoutUserInfo(list)).toBe('***:***@b:2'),
)

test.each([
  ['--to=http://u:p@w@a:1@42', ['u:p@w@']],
  ['[https:/u:pw@a:1,http//v:x/y@b:2]', ['u:pw@', 'v:x/y@']],
  ['s3://key:pw@bucket/a', ['key:pw@']],
  ['grpc://u:pw@a:1@h1:5', ['u:pw@']],
  ['s3://key:pw@bucket/a@14:05', ['key:pw@']],
  ['http://u:pw@10.0.0.7:2379', ['u:pw@']],
  ['http://a:1@14:05', []],
  ['s3://bucket/a@14:05', []],
  ['mailto:a@b', []],
])('the logins in %s are found', (text, logins) => {
  expect(findUrlLogins(text)).toEqual(logins)
})
