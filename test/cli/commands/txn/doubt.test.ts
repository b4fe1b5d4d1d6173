// What a line of a transaction loses is done as etcdctl does it, and told.
import { describe, expect, test } from 'vitest'
import { compareWarning, operationWarning } from '../../../../src/cli/commands/txn/operation.js'
import { TxnResponse } from '../../../../src/protocol/etcd/gen/rpc.js'
import { run } from '../../framework/run.js'

test.each([
  ['val("k") = "v"', undefined],
  ['val(`k`) = `a "b" c`', undefined],
  [
    'val("k") = "v" ver("k") = "1"',
    'only one comparison is allowed per line; ignoring: ver("k") = "1"',
  ],
  ['val(“k”) = “v”', 'typographic quotes are treated as text; use "'],
  ['val("“k”") = "v"', undefined],
  ['nonsense', undefined],
])('a comparison: %s', (line, doubt) => {
  expect(compareWarning(line)).toBe(doubt)
})

test.each([
  ['put a b', ['a', 'b'], undefined],
  ['put a "it\'s “b” c"', ['a', "it's “b” c"], undefined],
  ["put a it's", ['a', "it's"], undefined],
  ['put a b c d', ['a', 'b', 'c', 'd'], 'put takes one value; ignoring: c d'],
  ['put a "b c', ['a', 'b', 'c'], 'ignoring an unclosed quote'],
  ["del 'a b", ['a', 'b'], 'ignoring an unclosed quote'],
  ['put a “b', ['a', '“b'], 'typographic quotes are treated as text; use "'],
  ['get a b', ['a', 'b'], undefined],
])('a request: %s', (line, args, doubt) => {
  expect(operationWarning(line, args)).toBe(doubt)
})

describe('a file', () => {
  const requests: unknown[] = []
  const txn = async (request: unknown) => {
    requests.push(request)
    return TxnResponse.fromPartial({ succeeded: true })
  }
  const given = (stdin: string | Buffer, ...words: string[]) =>
    run(['txn', ...words], { stdin, connection: () => ({ kv: { txn } }) })
  const clean = 'mod("a") = "0"\n\nput a b\n\n\n'

  test(
    'with a third word and a second comparison makes the same request, and is ' + 'told',
    async () => {
      await given(clean)
      const { code, stderr } = await given('mod("a") = "0" x\n\nput a b c\n\n\n')
      expect(requests[1]).toEqual(requests[0])
      expect([code, stderr]).toEqual([
        0,
        'txn, line 1: only one comparison is allowed per line; ignoring: x\n' +
          'txn, line 3: put takes one value; ignoring: c\n',
      ])
    },
  )

  test('of Windows is like any other', async () => {
    const { code, stderr } = await given(`\ufeff${clean.replaceAll('\n', '\r\n')}`)
    expect([code, stderr]).toEqual([0, ''])
    expect(requests.at(-1)).toEqual(requests[0])
    const utf16 = await given(Buffer.from(`\ufeff${clean}`, 'utf16le'))
    expect([utf16.code, utf16.stderr]).toEqual([
      3,
      'Error: standard input is UTF-16; save it as UTF-8\n',
    ])
  })

  test('that ends too early says what is missing', async () => {
    const { code, stderr } = await given('mod("a") = "0"\n\nput a b\n')
    expect([code, stderr]).toEqual([
      3,
      'a transaction has three sections, each ended by an empty line\nError: EOF\n',
    ])
  })

  test('is not needed: flags are looked at, too', async () => {
    const { stderr } = await given('', '--then', 'put a b c')
    expect(stderr).toBe('txn: put takes one value; ignoring: c\n')
  })
})
