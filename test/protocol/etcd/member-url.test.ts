// Tests member URL parsing against results recorded from Go. Every URL that tsctl sends or stores
// must be one that Go can parse.
import { readFileSync } from 'node:fs'
import { expect, test } from 'vitest'
import { MemberUrlError, parseMemberUrl } from '../../../src/protocol/etcd/member-url.js'

type Verdict = [text: string, written: string, problem?: string]

const file = new URL('../../../fixtures/urls/member-urls.jsonl', import.meta.url)
const verdicts = readFileSync(file, 'utf8')
  .trim()
  .split('\n')
  .map((line) => JSON.parse(line) as Verdict)

/** The prefixes of etcd's error messages, keyed by the problem name in the fixture. */
const etcdTexts: Readonly<Record<string, string>> = {
  scheme: 'URL scheme must be http, https, unix, or unixs: ',
  'host:port': 'URL address does not have the form "host:port": ',
  path: 'URL must not contain a path: ',
}

function outcome(text: string): string {
  try {
    return parseMemberUrl(text).text
  } catch (error) {
    if (!(error instanceof MemberUrlError)) throw error
    return error.message
  }
}

/** Removes the explanation that Go appends to the error for a malformed IP address. */
const withoutDetail = (message: string): string =>
  message.replace(/(invalid host: ParseAddr\(.*"\)): .*/s, '$1')

test('accepts, formats and rejects URLs as Go and etcd do', () => {
  const expected = verdicts.map(([text, written, problem]) => {
    if (problem === undefined) return written
    const start = etcdTexts[problem]
    return start === undefined ? withoutDetail(problem) : start + text.replace(blanks, '')
  })
  expect(verdicts.map(([text]) => withoutDetail(outcome(text)))).toEqual(expected)
  expect(verdicts.filter(([, , problem]) => problem === undefined).length).toBeGreaterThan(300)
})

const blanks = /^\p{White_Space}+|\p{White_Space}+$/gu

test.each([
  ['http://127.0.0.1:2380', '127.0.0.1', '2380'],
  ['https://[fe80::1%25eth0]:2380', 'fe80::1%eth0', '2380'],
  ['http://:2380', '', '2380'],
  ['unix:///run/etcd.sock', '', ''],
])('%s has the host "%s" and the port "%s"', (text, host, port) => {
  expect(parseMemberUrl(text)).toMatchObject({ text, host, port })
})
