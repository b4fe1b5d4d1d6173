// Tests the warnings about transaction input. Like etcdctl, `txn` ignores parts of some lines, but
// it also reports what it ignored.
import { describe, expect, test } from 'vitest'
import {
  findCompareWarning,
  findOperationWarning,
} from '../../../../src/cli/commands/txn/operation.js'
import { TxnResponse } from '../../../../src/protocol/etcd/gen/rpc.js'
import { run } from '../../../support/cli/run.js'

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
])('warns only if part of the comparison %s is misread or ignored', (line, warning) => {
  expect(findCompareWarning(line)).toBe(warning)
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
])('warns only if part of the operation %s is misread or ignored', (line, args, warning) => {
  expect(findOperationWarning(line, args)).toBe(warning)
})

describe('transaction input', () => {
  const requests: unknown[] = []
  const txn = async (request: unknown) => {
    requests.push(request)
    return TxnResponse.fromPartial({ succeeded: true })
  }
  const runTxn = (stdin: string | Buffer, ...flags: string[]) =>
    run(['txn', ...flags], { stdin, connection: () => ({ kv: { txn } }) })
  const clean = 'mod("a") = "0"\n\nput a b\n\n\n'

  test('with an extra argument and a second comparison makes the same request, with warnings', async () => {
    await runTxn(clean)
    const { code, stderr } = await runTxn('mod("a") = "0" x\n\nput a b c\n\n\n')
    expect(requests[1]).toEqual(requests[0])
    expect([code, stderr]).toEqual([
      0,
      'txn, line 1: only one comparison is allowed per line; ignoring: x\n' +
        'txn, line 3: put takes one value; ignoring: c\n',
    ])
  })

  test('is accepted with a BOM and CRLF, and rejected as UTF-16', async () => {
    const { code, stderr } = await runTxn(`\ufeff${clean.replaceAll('\n', '\r\n')}`)
    expect([code, stderr]).toEqual([0, ''])
    expect(requests.at(-1)).toEqual(requests[0])
    const utf16 = await runTxn(Buffer.from(`\ufeff${clean}`, 'utf16le'))
    expect([utf16.code, utf16.stderr]).toEqual([
      3,
      'Error: standard input is UTF-16; save it as UTF-8\n',
    ])
  })

  test('that ends too early is reported with a hint about the three sections', async () => {
    const { code, stderr } = await runTxn('mod("a") = "0"\n\nput a b\n')
    expect([code, stderr]).toEqual([
      3,
      'nothing was sent: the input needs three sections (comparisons, success requests, failure requests), each ended by an empty line\nError: EOF\n',
    ])
  })

  test('from flags gets the same warnings', async () => {
    const { stderr } = await runTxn('', '--then', 'put a "b')
    expect(stderr).toBe('txn: ignoring an unclosed quote\n')
  })
})
