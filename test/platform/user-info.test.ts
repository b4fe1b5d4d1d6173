// Tests the removal of user info from URLs whose passwords are not percent-encoded.
import { expect, test } from 'vitest'
import { listWithoutUserInfo, withoutUserInfo } from '../../src/platform/user-info.js'

const passwords = [
  'pw',
  'p@w',
  'p/w',
  '12/w',
  '12@w',
  'p#w',
  'p?w',
  'p:w',
  'p"w',
  'p w',
  'p\nw',
  '',
]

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
