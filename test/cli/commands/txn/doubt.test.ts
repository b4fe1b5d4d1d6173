// Tests which parts of a transaction's input count as ignored or misread.
import { describe, expect, test } from 'vitest'
import { checkCompare, checkOperation } from '../../../../src/cli/commands/txn/line-checks.js'
import { TxnResponse } from '../../../../src/protocol/etcd/gen/rpc.js'
import { run } from '../../../support/cli/run.js'

/** Returns what a check reports, such as `ignored: a quote is not closed`. */
function reportsOf(check) {
  const reports: string[] = []
  const record = (kind: string) => (problem: string) => void reports.push(`${kind}: ${problem}`)
  check({ unit: 'line', ignored: record('ignored'), mistake: record('mistake') })
  return reports.join('\n')
}

test.each([
  ['val("k") = "v"', /^$/],
  ['val(`k`) = `a "b" c`', /^$/],
  ['val("k") = "v" ver("k") = "1"', /^ignored: text follows the comparison/],
  ['val(“k”) = “v”', /^mistake: typographic quotes/],
  ['val("“k”") = "v"', /^$/],
  ['put "k" "v" --prev-kv', /^$/],
  ['nonsense', /^$/],
])('the comparison %s gets the report %s', (line, report) => {
  expect(reportsOf((reporter) => checkCompare(line, reporter))).toMatch(report)
})

test.each([
  ['put a b', ['a', 'b'], /^$/],
  ['put a "it\'s “b” c"', ['a', "it's “b” c"], /^$/],
  ["put a it's", ['a', "it's"], /^$/],
  ['put a b c d', ['a', 'b', 'c', 'd'], /^ignored: the request has too many arguments/],
  ['put a "b c', ['a', 'b', 'c'], /^ignored: a quote is not closed/],
  ["del 'a b", ['a', 'b'], /^ignored: a quote is not closed/],
  ['put a “b', ['a', '“b'], /^mistake: typographic quotes/],
  ['get a b', ['a', 'b'], /^$/],
])('the operation %s with %j gets the report %s', (line, args, report) => {
  expect(reportsOf((reporter) => checkOperation(line, args, reporter))).toMatch(report)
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

  test('with an extra argument and a second comparison makes the same request as etcdctl', async () => {
    await runTxn(clean)
    const stdin = 'mod("a") = "0" x\n\nput a b c\n\n\n'
    const connection = () => ({ kv: { txn } })
    const { code, stderr } = await run(['txn'], { stdin, connection, program: 'etcdctl' })
    expect([code, stderr, requests[1]]).toEqual([0, '', requests[0]])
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
})
