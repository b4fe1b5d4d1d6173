// Tests the parsing of a proxy's URL, and that its password has no printable form.
import { inspect } from 'node:util'
import { expect, test } from 'vitest'
import { ProxyUrl, parseProxyUrl } from '../../../src/connection/proxy/proxy-url.js'

const parse = (text: string) => parseProxyUrl(new ProxyUrl(text))

test.each([
  ['socks5://bastion:1081', 'socks5', 'bastion', 1081],
  ['socks5h://bastion', 'socks5', 'bastion', 1080],
  ['SOCKS5://[::1]:1/', 'socks5', '::1', 1],
  ['http://10.0.0.1:3128/', 'http', '10.0.0.1', 3128],
  ['http://proxy.example', 'http', 'proxy.example', 80],
])('%s is parsed', (text, protocol, host, port) => {
  expect(parse(text)).toMatchObject({ protocol, host, port, login: undefined })
})

test.each([
  ['me', 'me', ''],
  ['me:pw', 'me', 'pw'],
  ['me%40corp:p%3Aw%C3%A4', 'me@corp', 'p:wä'],
  ['me@corp:p@s:s/w?r#d', 'me@corp', 'p@s:s/w?r#d'],
  ['me:100%', 'me', '100%'],
])('the login %s is decoded', (userInfo, user, password) => {
  const proxy = parse(`socks5://${userInfo}@bastion:1080`)
  expect([proxy?.login?.user, proxy?.login?.password.reveal()]).toEqual([user, password])
  expect(proxy?.name).toBe('socks5://bastion:1080')
})

test.each([
  'bastion:1080',
  'socks4://bastion:1080',
  'https://bastion:3128',
  'socks5://',
  'socks5://bastion:0',
  'socks5://bastion:65536',
  'socks5://me:password',
  'http://bastion:3128/path',
  `socks5://me:${'x'.repeat(256)}@bastion`,
])('%s is invalid', (text) => {
  expect(parse(text)).toBeUndefined()
})

test.each(['socks5://me:hunter2@bastion:1080', 'me:hunter2@bastion:1080'])(
  'no printed form of %s has the password',
  (text) => {
    const url = new ProxyUrl(text)
    const forms = [url, parseProxyUrl(url)].map(
      (it) => `${it} ${JSON.stringify(it)} ${inspect(it)}`,
    )
    expect(forms.join()).not.toContain('hunter2')
  },
)
