// Tests `txn`: the grammar of comparisons and operations (by tables and property tests), the three
// input sections, and lease comparisons on real servers.

import fc from 'fast-check'
import { describe, expect, test } from 'vitest'
import { CommandError, UsageError } from '../../../src/cli/command.js'
import { parseCompare } from '../../../src/cli/commands/txn/compare.js'
import { createReporter } from '../../../src/cli/commands/txn/line-checks.js'
import { parseOperation } from '../../../src/cli/commands/txn/operation.js'
import { exitCodeOf } from '../../../src/cli/errors.js'
import { TxnResponse } from '../../../src/protocol/etcd/gen/rpc.js'
import { quoteGoString } from '../../../src/protocol/etcd/quote.js'
import { lastLine, run } from '../../support/cli/run.js'
import { createTsctl } from '../../support/cli/tsctl.js'
import { createManualClock } from '../../support/clocks/manual-clock.js'
import { startEmbedded } from '../../support/servers/embedded.js'
import { describeWithEtcd, startRealEtcd } from '../../support/servers/real-etcd.js'

const bytesOf = (text: string): Buffer => Buffer.from(text)

describe('the comparison parser', () => {
  test.each([
    ['ver("k") = "1"', { target: 0, result: 0, version: '1' }],
    ['version("k") > "1"', { target: 0, result: 1, version: '1' }],
    ['c("k") < "1"', { target: 1, result: 2, create_revision: '1' }],
    ['create("k") != "-1"', { target: 1, result: 3, create_revision: '-1' }],
    ['m("k") = "+7"', { target: 2, result: 0, mod_revision: '7' }],
    ['mod("k") = "9223372036854775807"', { target: 2, mod_revision: '9223372036854775807' }],
    ['val("k") = "v"', { target: 3, value: bytesOf('v') }],
    ['value("k") = ""', { target: 3, value: bytesOf('') }],
    ['lease("k") = "0"', { target: 4, lease: '0' }],
    ['lease("k") != "694d81417acd4a0b"', { target: 4, lease: '7587863065422285323' }],
    ['val("k")   =   "v"', { value: bytesOf('v') }],
    ['val(  "k") = "v"', { key: bytesOf('k') }],
    ['val("k") = "v" anything', { value: bytesOf('v') }],
    ['val("k")\t=\u00a0"v"', { value: bytesOf('v') }],
    ['val(`a"b\\n`) = `c d`', { key: bytesOf('a"b\\n'), value: bytesOf('c d') }],
    [String.raw`val("a\tb\"\x00\xff\u00e9") = "\\"`, { value: bytesOf('\\') }],
    [String.raw`val("\xff\xfe") = "x"`, { key: Buffer.of(0xff, 0xfe) }],
  ])('parses %s', (line, expected) => {
    expect(parseCompare(line)).toMatchObject(expected)
  })

  test.each([
    ['val "k" = "v"', 'malformed comparison: val "k" = "v"'],
    ['', 'malformed comparison: '],
    ['val(k) = v', 'malformed comparison: val(k) = v; got val("")  ""'],
    ['mod("foo") >', 'malformed comparison: mod("foo") >; got mod("foo") > ""'],
    ['mod("foo") > 0', 'malformed comparison: mod("foo") > 0; got mod("foo") > ""'],
    ['mod("foo")>"0"', 'malformed comparison: mod("foo")>"0"; got mod("foo")  ""'],
    ['mod("foo" ) > "0"', 'malformed comparison: mod("foo" ) > "0"; got mod("foo")  ""'],
    ['mod("foo") >"0"', 'malformed comparison: mod("foo") >"0"; got mod("foo") >"0" ""'],
    ['mod("foo', 'malformed comparison: mod("foo; got mod("")  ""'],
    [
      String.raw`val("\q") = "v"`,
      String.raw`malformed comparison: val("\q") = "v"; got val("")  ""`,
    ],
    ['size("k") = "1"', 'malformed comparison: size("k") = "1" (unknown target size)'],
    ['VAL("k") = "1"', 'malformed comparison: VAL("k") = "1" (unknown target VAL)'],
    ['val ("k") = "1"', 'malformed comparison: val ("k") = "1" (unknown target val )'],
    ['val("k") >= "1"', 'malformed comparison: val("k") >= "1" (unknown operator >=)'],
    ['val("k") == "1"', 'malformed comparison: val("k") == "1" (unknown operator ==)'],
    ['ver("k") = "one"', 'invalid txn compare request: ver("k") = "one"'],
    ['mod("k") = "0x1"', 'invalid txn compare request: mod("k") = "0x1"'],
    [
      'c("k") = "9223372036854775808"',
      'invalid txn compare request: c("k") = "9223372036854775808"',
    ],
    ['lease("k") = "xyz"', 'invalid txn compare request: lease("k") = "xyz"'],
  ])('rejects %s', (line, message) => {
    const error = expect.objectContaining({ message, code: 'invalidInput' })
    expect(() => parseCompare(line)).toThrow(error)
  })

  test('returns the original bytes of any quoted key and value', () => {
    const bytes = fc.uint8Array({ maxLength: 20 }).map((data) => Buffer.from(data))
    fc.assert(
      fc.property(bytes, bytes, fc.constantFrom('=', '!=', '<', '>'), (key, value, operator) => {
        const line = `val(${quoteGoString(key)}) ${operator} ${quoteGoString(value)}`
        expect(parseCompare(line)).toMatchObject({ target: 3, key, value })
      }),
    )
  })

  test('returns a comparison or throws a CommandError for any input', () => {
    const tokens = fc.constantFrom('val', '(', ')', '"', '\\', '`', ' ', '=', 'k', '\u0085', 'mod')
    const line = fc.oneof(
      fc.string(),
      fc.array(tokens).map((parts) => parts.join('')),
    )
    fc.assert(
      fc.property(line, (text) => {
        try {
          expect(parseCompare(text).key).toBeInstanceOf(Buffer)
        } catch (error) {
          expect(error).toMatchObject({ code: 'invalidInput' })
        }
      }),
    )
  })
})

/** Starts parsing as etcdctl does. Returns the pending result, the warnings and the clock. */
async function startParsing(line: string) {
  const warnings: string[] = []
  const clock = createManualClock()
  const writeStderr = (text: string) => void warnings.push(text)
  const ctx = { writeStderr, clock, isDropIn: true, audience: { gets: () => false } }
  const parsed = parseOperation(ctx, line, createReporter(ctx, { lineNumber: 1 }))
  return { said: warnings, clock, reading: parsed }
}

describe('the operation parser', () => {
  test.each([
    ['put k v', { request_put: { key: bytesOf('k'), value: bytesOf('v'), lease: '0' } }],
    ['p k v --prev-kv', { request_put: { prev_kv: true } }],
    ['pu --lease=1f k v', { request_put: { lease: '31' } }],
    ['put k --ignore-value', { request_put: { ignore_value: true, value: bytesOf('') } }],
    ['put k v w', { request_put: { value: bytesOf('v') } }],
    ['put -- -k -v', { request_put: { key: bytesOf('-k'), value: bytesOf('-v') } }],
    [`put "a b" 'c\\n'`, { request_put: { key: bytesOf('a b'), value: bytesOf('c\\n') } }],
    [String.raw`put "\xff" "\n"`, { request_put: { key: Buffer.of(0xff), value: bytesOf('\n') } }],
    ['get k', { request_range: { key: bytesOf('k'), range_end: bytesOf('') } }],
    ['g k --prefix --limit 3', { request_range: { range_end: bytesOf('l'), limit: '3' } }],
    ['get a c --rev=7 --consistency=s', { request_range: { revision: '7', serializable: true } }],
    ['get k --count-only', { request_range: { count_only: true } }],
    ['get k --print-value-only', { request_range: { key: bytesOf('k') } }],
    ['del k', { request_delete_range: { key: bytesOf('k'), range_end: bytesOf('') } }],
    [
      'd k --from-key --prev-kv',
      { request_delete_range: { range_end: bytesOf('\0'), prev_kv: true } },
    ],
    ['del a c --range', { request_delete_range: { key: bytesOf('a'), range_end: bytesOf('c') } }],
  ])('parses %s', async (line, expected) => {
    const { reading: parsed, said: warnings } = await startParsing(line)
    expect(await parsed).toMatchObject(expected)
    expect(warnings).toEqual([])
  })

  test.each([
    ['get', 3, 'invalid txn compare request: get'],
    ['"', 3, 'invalid txn compare request: "'],
    ['frobnicate k v', 3, 'invalid txn request: frobnicate k v'],
    ['putt k v', 3, 'invalid txn request: putt k v'],
    ['"" k', 3, 'invalid txn request: "" k'],
    ['txn k', 3, 'invalid txn request: txn k'],
    ['get k --bad', 3, 'invalid txn request: get k --bad'],
    ['get k --hex', 3, 'invalid txn request: get k --hex'],
    ['get k -w json', 3, 'invalid txn request: get k -w json'],
    ['get k --limit x', 3, 'invalid txn request: get k --limit x'],
    ['get --help', 3, 'invalid txn request: get --help'],
    [String.raw`put k "\q"`, 3, 'invalid syntax'],
    ['put k', 128, 'put command needs 1 argument and input from stdin or 2 arguments'],
    ['put k v --ignore-value', 128, "put command needs only 1 argument when 'ignore-value' is set"],
    [
      'put k v --lease=x',
      128,
      'bad lease ID (strconv.ParseInt: parsing "x": invalid syntax), expecting ID in Hex',
    ],
    [
      'get --prefix=true',
      128,
      'get command needs one argument as key and an optional argument as range_end',
    ],
    ['get k --sort-by=SIZE', 4, 'bad sort target SIZE'],
    ['get k --consistency=x', 4, 'unknown consistency flag "x"'],
    [
      'del a b c',
      128,
      'del command needs one argument as key and an optional argument as range_end',
    ],
  ])('rejects %s with exit code %i', async (line, exitCode, message) => {
    const { reading: parsed } = await startParsing(line)
    const error: unknown = await parsed.catch((one: unknown) => one)
    expect(error).toMatchObject({ message })
    expect(exitCodeOf(error)).toBe(exitCode)
    expect(error instanceof CommandError || error instanceof UsageError).toBe(true)
  })

  test('names an unknown flag on stderr', async () => {
    const { reading: parsed, said: warnings } = await startParsing('get k --bad')
    await expect(parsed).rejects.toThrow('invalid txn request: get k --bad')
    expect(warnings).toEqual(['unknown flag: --bad\n'])
  })

  test('rejects --while, which only a standalone put has', async () => {
    const { reading: parsed, said: warnings } = await startParsing('put k v --while -- true')
    await expect(parsed).rejects.toThrow('invalid txn request')
    expect(warnings).toEqual(['unknown flag: --while\n'])
  })

  test('warns and waits two seconds for a range deletion without --range', async () => {
    const { reading: parsed, said: warnings, clock } = await startParsing('del a c')
    await clock.waitForTimer()
    expect(clock.pending()).toEqual([2000])
    expect(warnings[0]).toContain('Keys between "a" and "c" will be deleted')
    clock.advance(2000)
    expect(await parsed).toMatchObject({ request_delete_range: { range_end: bytesOf('c') } })
  })

  test('returns the original bytes of any quoted key and value in a put', async () => {
    const bytes = fc.uint8Array({ minLength: 1, maxLength: 20 }).map((data) => Buffer.from(data))
    await fc.assert(
      fc.asyncProperty(bytes, bytes, async (key, value) => {
        const { reading: parsed } = await startParsing(
          `put -- ${quoteGoString(key)} ${quoteGoString(value)}`,
        )
        expect(await parsed).toMatchObject({ request_put: { key, value } })
      }),
    )
  })
})

/** Runs `txn` with the given input, and returns its result with the request that it sent. */
async function runTxn(stdin: string, args: readonly string[] = []) {
  const requests: unknown[] = []
  const txn = async (request: unknown) => {
    requests.push(request)
    return TxnResponse.fromPartial({ succeeded: true })
  }
  const result = await run(['txn', ...args], { stdin, connection: () => ({ kv: { txn } }) })
  return { ...result, request: requests[0] }
}

const fullInput = 'val("a") = "1"\nmod("b") > "2"\n\nput c 3\n\nget d\ndel e\n\n'

describe('the three input sections', () => {
  test.each([
    fullInput,
    fullInput.replaceAll('\n', '\r\n'),
    fullInput.replaceAll('\n', ' \t\n').replaceAll(/^/gm, '  '),
    fullInput.replaceAll('\n\n', '\n\u0085\u00a0\u3000\n'),
    `${fullInput}\n \n`,
  ])('become one request: %j', async (stdin) => {
    const { code, stdout, request } = await runTxn(stdin)
    expect({ code, stdout: stdout.toString() }).toEqual({ code: 0, stdout: 'SUCCESS\n' })
    expect(request).toMatchObject({
      compare: [{ key: bytesOf('a') }, { key: bytesOf('b') }],
      success: [{ request_put: { key: bytesOf('c') } }],
      failure: [
        { request_range: { key: bytesOf('d') } },
        { request_delete_range: { key: bytesOf('e') } },
      ],
    })
  })

  test('may all be empty', async () => {
    const { request } = await runTxn('\n\n\n')
    expect(request).toEqual({ compare: [], success: [], failure: [] })
  })

  test('are prompted for only with -i', async () => {
    const prompts =
      'compares:\nsuccess requests (get, put, del):\nfailure requests (get, put, del):\n'
    for (const flag of ['-i', '--interactive']) {
      const { stdout } = await runTxn('\n\n\n', [flag])
      expect(stdout.toString()).toBe(`${prompts}SUCCESS\n`)
    }
  })

  test.each(['', '\n\n', 'val("k") = "v"\n', '\nget k\n\nget m\n', '\n\n\t', 'val("k") = "v"'])(
    'must all be terminated: %j fails with EOF',
    async (stdin) => {
      const result = await runTxn(stdin)
      expect(result.code).toBe(3)
      expect(lastLine(result)).toBe('Error: EOF')
      expect(result.request).toBeUndefined()
    },
  )

  test('are not sent if a line is invalid', async () => {
    const result = await runTxn('\nput a 1\nputt b 2\n\n\n')
    expect(result.code).toBe(3)
    expect(lastLine(result)).toBe('Error: invalid txn request: putt b 2')
    expect(result.request).toBeUndefined()
  })
})

test('txn takes no arguments', async () => {
  const result = await run(['txn', 'foo'])
  expect(result.code).toBe(128)
  expect(lastLine(result)).toBe('Error: txn command does not accept argument')
  expect(result.dialled).toEqual([])
})

async function checkLeaseComparisons({ endpoint }: { endpoint: string }): Promise<void> {
  const env = { ETCDCTL_ENDPOINTS: endpoint }
  const tsctl = createTsctl({ env })
  const [, id] = /^lease (\w+) /.exec(await tsctl.ok('lease grant 60')) ?? []
  await tsctl('put bound v', `--lease=${id}`)
  const evaluate = (compare: string) => tsctl.ok('txn', { stdin: `${compare}\n\n\n\n` })
  expect(await evaluate(`lease("bound") = "${id}"`)).toBe('SUCCESS\n')
  expect(await evaluate(`lease("bound") != "0"`)).toBe('SUCCESS\n')
  expect(await evaluate(`lease("bound") = "0"`)).toBe('FAILURE\n')
  expect(await evaluate(`lease("unbound") = "0"`)).toBe('SUCCESS\n')
}

test('txn compares leases, which crashes etcdctl', async () => {
  await using server = await startEmbedded({ storage: 'memory' })
  await checkLeaseComparisons(server)
})

describeWithEtcd('txn on a real etcd', () => {
  test('compares leases', async () => {
    await using etcd = await startRealEtcd()
    await checkLeaseComparisons(etcd)
  })
})

test('txn refuses two comparisons in one --if', async () => {
  const result = await run([
    'txn',
    '--if',
    'value("a") = "1" && value("b") = "2"',
    '--then',
    'put a 2',
  ])
  expect([result.code, lastLine(result)]).toEqual([128, expect.stringContaining('its own --if')])
})

describe('the remedy for a malformed comparison', () => {
  const example = 'as in version("/key") > "0"'
  const operators = `use one of the operators = > < != between spaces, ${example}`

  test.each([
    ['create("k")="0"', `use double quotes and spaces ${example}`],
    ['create(k) = "0"', `use double quotes and spaces ${example}`],
    ['create("k") = 0', 'quote the value: create("k") = "0"'],
    ['create("k") "0"', operators],
    ['version("k") >= "1"', operators],
    ['version("k") == 1', operators],
  ])('%s gets an example that runs, on standard input and with --if', async (line, remedy) => {
    await using server = await startEmbedded({ storage: 'memory' })
    const txn = (stdin: string, ...args: string[]) =>
      run(['txn', '--endpoints', server.endpoint, ...args], { connection: 'real', stdin })
    const { code, stdout, stderr } = await txn(`${line}\n\nput k 1\n\n\n`)
    const [hint = '', ...rest] = stderr.trimEnd().split('\n')
    expect([code, `${stdout}`, hint]).toEqual([3, '', remedy])
    expect(rest).toEqual([expect.stringContaining(`Error: malformed comparison: ${line}`)])
    expect((await txn('', '--if', line, '--then', 'put k 1')).stderr).toContain(remedy)
    const pasted = /\w+\(".*$/.exec(hint)?.[0]
    expect(await txn(`${pasted}\n\nput k 1\n\n\n`)).toMatchObject({ code: 0, stderr: '' })
  })

  test.each(['put j 1', 'put j f(x)', 'get j', 'del j'])(
    'the request %s runs after the empty line that is advised',
    async (line) => {
      await using server = await startEmbedded({ storage: 'memory' })
      const txn = (stdin: string) =>
        run(['txn', '--endpoints', server.endpoint], { connection: 'real', stdin })
      const failed = await txn(`${line}\n\n\n`)
      expect(failed.stderr).toMatch(/^the comparisons come first and end with an empty line/)
      expect(lastLine(failed)).toContain(`Error: malformed comparison: ${line}`)
      expect(await txn(`\n${line}\n\n\n`)).toMatchObject({ code: 0, stderr: '' })
    },
  )
})
