// Tests `get`, `put`, `del` and `compaction`: every argument check, with etcdctl's messages and
// exit codes, and the requests that they send.

import { Command } from 'commander'
import { describe, expect, test } from 'vitest'
import { parseCompactionOptions } from '../../../src/cli/commands/compaction.js'
import { parseDelOptions } from '../../../src/cli/commands/del.js'
import { getCommand, parseGetOptions } from '../../../src/cli/commands/get.js'
import { parsePutOptions } from '../../../src/cli/commands/put.js'
import { bytesToArg, type DefinedCommand, UsageError } from '../../../src/cli/framework/command.js'
import { exitCodeOf } from '../../../src/cli/framework/errors.js'
import {
  DeleteRangeResponse,
  PutResponse,
  RangeResponse,
} from '../../../src/protocol/etcd/gen/rpc.js'
import { createManualClock } from '../../support/manual-clock.js'
import { lastLine, run } from '../framework/run.js'

/** Returns the flag values that the parser produces when no flag is given. */
function defaultFlags(command: DefinedCommand): Record<string, unknown> {
  const { options } = command.declareArgs(new Command())
  return Object.fromEntries(options.map((one) => [one.attributeName(), one.defaultValue]))
}

type GetFlags = Parameters<typeof parseGetOptions>[0]
const getFlags = (flags: Partial<GetFlags>): GetFlags =>
  ({ ...defaultFlags(getCommand), ...flags }) as GetFlags

function usageErrorOf(act: () => unknown): [string, number] {
  try {
    act()
  } catch (error) {
    if (error instanceof UsageError) return [error.message, exitCodeOf(error)]
    throw error
  }
  throw new Error('nothing was refused')
}

const conflictMessage = (one: string, other: string): string =>
  `\`${one}\` and \`${other}\` cannot be set at the same time, choose one`
const tooMany =
  'too many arguments, only accept one argument when `--prefix` or `--from-key` is set'

describe('get', () => {
  const noKey = 'get command needs one argument as key and an optional argument as range_end'
  test.each<[Partial<GetFlags>, string[], string, number]>([
    [{}, [], noKey, 128],
    [{ prefix: true, fromKey: true }, ['k'], conflictMessage('--prefix', '--from-key'), 128],
    [
      { keysOnly: true, countOnly: true },
      ['k'],
      conflictMessage('--keys-only', '--count-only'),
      128,
    ],
    [{ consistency: 'x' }, ['k'], 'unknown consistency flag "x"', 4],
    [{ prefix: true }, ['k', 'e'], tooMany, 128],
    [{ fromKey: true }, ['k', 'e'], tooMany, 128],
    [{ order: 'up' }, ['k'], 'bad sort order up', 4],
    [{ sortBy: 'SIZE' }, ['k'], 'bad sort target SIZE', 4],
    [{ minCreateRev: 5n, maxCreateRev: 3n }, ['k'], 'getMinCreateRev(=5) > getMaxCreateRev(=3)', 4],
    [{ minModRev: 5n, maxModRev: 3n }, ['k'], 'getMinModRev(=5) > getMaxModRev(=3)', 4],
  ])('rejects %o %o', (flags, args, message, code) => {
    expect(usageErrorOf(() => parseGetOptions(getFlags(flags), args))).toEqual([message, code])
  })

  test('validates its arguments in the same order as etcdctl', () => {
    const all = { prefix: true, fromKey: true, keysOnly: true, countOnly: true, order: 'x' }
    expect(usageErrorOf(() => parseGetOptions(getFlags(all), []))[0]).toBe(noKey)
    expect(usageErrorOf(() => parseGetOptions(getFlags(all), ['k']))[0]).toMatch(/^`--prefix`/)
    const fewer = { ...all, fromKey: false, consistency: 'x' }
    expect(usageErrorOf(() => parseGetOptions(getFlags(fewer), ['k', 'e']))[0]).toMatch(
      /^`--keys-only`/,
    )
    const last = { prefix: true, order: 'x', sortBy: 'y' }
    expect(usageErrorOf(() => parseGetOptions(getFlags(last), ['k', 'e']))[0]).toBe(tooMany)
    expect(usageErrorOf(() => parseGetOptions(getFlags(last), ['k']))[0]).toBe('bad sort order x')
  })

  const nul = Buffer.of(0)
  test.each<[Partial<GetFlags>, string[], object]>([
    [{}, ['k'], { key: Buffer.from('k'), range_end: Buffer.of(), limit: '0', revision: '0' }],
    [{}, ['a', 'c', 'x'], { key: Buffer.from('a'), range_end: Buffer.from('c') }],
    [{ prefix: true }, ['ab'], { key: Buffer.from('ab'), range_end: Buffer.from('ac') }],
    [{ prefix: true }, [''], { key: nul, range_end: nul }],
    [{ prefix: true }, [bytesToArg(Buffer.of(1, 255))], { range_end: Buffer.of(2) }],
    [{ prefix: true }, [bytesToArg(Buffer.of(255))], { range_end: nul }],
    [{ fromKey: true }, [''], { key: nul, range_end: nul }],
    [{ fromKey: true }, ['k'], { key: Buffer.from('k'), range_end: nul }],
    [{ consistency: 's' }, ['k'], { serializable: true }],
    [{ order: 'descend' }, ['k'], { sort_order: 2, sort_target: 0 }],
    [{ order: 'ASCEND' }, ['k'], { sort_order: 0, sort_target: 0 }],
    [{ order: 'ascend', sortBy: 'key' }, ['k'], { sort_order: 0, sort_target: 0 }],
    [{ order: 'ascend', sortBy: 'Modify' }, ['k'], { sort_order: 1, sort_target: 3 }],
    [{ sortBy: 'CREATE' }, ['k'], { sort_order: 0, sort_target: 2 }],
    [{ sortBy: 'VERSION' }, ['k'], { sort_target: 1 }],
    [{ sortBy: 'VALUE' }, ['k'], { sort_target: 4 }],
    [{ limit: -1n }, ['k'], { limit: '-1' }],
    [{ rev: 7n }, ['k'], { revision: '7' }],
    [{ rev: -7n }, ['k'], { revision: '0' }],
    [{ minModRev: 2n, maxModRev: 2n }, ['k'], { min_mod_revision: '2', max_mod_revision: '2' }],
    [{ minCreateRev: 9n }, ['k'], { min_create_revision: '9', max_create_revision: '0' }],
    [{ keysOnly: true }, ['k'], { keys_only: true, count_only: false }],
  ])('builds the range request for %o %o', (flags, args, request) => {
    expect(parseGetOptions(getFlags(flags), args).request).toMatchObject(request)
  })

  const message = Buffer.from(RangeResponse.encode(RangeResponse.fromPartial({})).finish())
  const connection = () => ({ rangeRaw: async () => message })
  test.each([
    [['--count-only'], '--count-only is only for `--write-out=fields`'],
    [['--count-only', '-w', 'json'], '--count-only is only for `--write-out=fields`'],
    [['--print-value-only', '-w', 'json'], 'print-value-only is only for `--write-out=simple`'],
  ])('rejects %j after sending the request', async (flags, message) => {
    const result = await run(['get', 'k', ...flags], { connection })
    expect({ code: result.code, last: lastLine(result) }).toEqual({
      code: 128,
      last: `Error: ${message}`,
    })
    expect(result.dialled).toHaveLength(1)
  })

  test('--count-only prints the count in the fields format', async () => {
    const result = await run(['get', 'k', '--count-only', '-w', 'fields'], { connection })
    expect(result.code).toBe(0)
    expect(`${result.stdout}`).toContain('"Count" : 0\n')
  })
})

describe('put', () => {
  const noFlags = {
    lease: '0',
    prevKv: false,
    ignoreValue: false,
    ignoreLease: false,
    ifAbsent: false,
    ifRev: undefined,
    ifValue: undefined,
    ttl: undefined,
    while: undefined,
  }
  const parseError = (text: string, reason: string) =>
    `bad lease ID (strconv.ParseInt: parsing "${text}": ${reason}), expecting ID in Hex`
  test.each<[Partial<typeof noFlags>, string[], string]>([
    [{}, [], 'put command needs 1 argument and input from stdin or 2 arguments'],
    [
      { ignoreValue: true },
      ['k', 'v'],
      "put command needs only 1 argument when 'ignore-value' is set",
    ],
    [{ lease: 'zz' }, ['k', 'v'], parseError('zz', 'invalid syntax')],
    [{ lease: '0x1' }, ['k', 'v'], parseError('0x1', 'invalid syntax')],
    [{ lease: '' }, ['k', 'v'], parseError('', 'invalid syntax')],
    [{ lease: '1_0' }, ['k', 'v'], parseError('1_0', 'invalid syntax')],
    [
      { lease: '8000000000000000' },
      ['k', 'v'],
      parseError('8000000000000000', 'value out of range'),
    ],
  ])('rejects %o %o', (flags, args, message) => {
    expect(usageErrorOf(() => parsePutOptions({ ...noFlags, ...flags }, args))).toEqual([
      message,
      128,
    ])
  })

  test('parses the lease ID as a signed hexadecimal number', () => {
    const leaseId = (lease: string) => parsePutOptions({ ...noFlags, lease }, ['k', 'v']).leaseId
    expect(leaseId('7FFFFFFFFFFFFFFF')).toBe(0x7fffffffffffffffn)
    expect(leaseId('-1')).toBe(-1n)
  })

  /**
   * Runs `put` with the given arguments and standard input, and returns the request that it sends.
   */
  async function sentRequest(argv: string[], stdin?: Buffer): Promise<unknown> {
    const requests: unknown[] = []
    const put = async (request: unknown) => {
      requests.push(request)
      return PutResponse.fromPartial({})
    }
    const environment = { connection: () => ({ kv: { put } }), ...(stdin && { stdin }) }
    expect((await run(['put', ...argv], environment)).code).toBe(0)
    return requests[0]
  }

  test('takes the value from the second argument, even if it is empty', async () => {
    expect(await sentRequest(['k', 'v'])).toMatchObject({
      key: Buffer.from('k'),
      value: Buffer.from('v'),
    })
    expect(await sentRequest(['k', ''])).toMatchObject({ value: Buffer.of() })
    expect(await sentRequest(['k', '--', '-x'])).toMatchObject({ value: Buffer.from('-x') })
    expect(await sentRequest(['k', 'v', 'more', '--lease=1f'])).toMatchObject({ lease: '31' })
  })

  test('reads the value from stdin byte for byte if there is no value argument', async () => {
    const value = Buffer.of(0, 255, 10, 13, 10)
    expect(await sentRequest(['k'], value)).toMatchObject({ value })
  })

  test('sends a key of arbitrary bytes unchanged', async () => {
    const key = Buffer.of(0xff, 0x0a, 0x80)
    expect(await sentRequest([bytesToArg(key), 'v'])).toMatchObject({ key })
  })

  test('fails without connecting if there is no value and stdin is empty', async () => {
    const result = await run(['put', 'k'])
    expect(result).toMatchObject({ code: 128, dialled: [] })
  })

  test('--ignore-value does not read stdin', async () => {
    expect(await sentRequest(['k', '--ignore-value'])).toMatchObject({
      value: Buffer.of(),
      ignore_value: true,
    })
  })
})

describe('del', () => {
  const noFlags = {
    prefix: false,
    fromKey: false,
    prevKv: false,
    range: false,
    dryRun: false,
    yes: false,
  }
  const count = 'del command needs one argument as key and an optional argument as range_end'
  test.each<[Partial<typeof noFlags>, string[], string]>([
    [{}, [], count],
    [{}, ['a', 'b', 'c'], count],
    [{ prefix: true, fromKey: true }, ['a'], conflictMessage('--prefix', '--from-key')],
    [{ prefix: true }, ['a', 'b'], tooMany],
  ])('rejects %o %o', (flags, args, message) => {
    expect(usageErrorOf(() => parseDelOptions({ ...noFlags, ...flags }, args))).toEqual([
      message,
      128,
    ])
  })

  test('warns and waits two seconds before deleting a range without --range', async () => {
    const clock = createManualClock()
    const deleteRange = async () => DeleteRangeResponse.fromPartial({ deleted: '2' })
    const connection = () => ({ kv: { deleteRange } })
    const running = run(['del', 'a', 'b'], { connection, clock })
    await clock.waitForTimer()
    expect(clock.pending()).toEqual([2000])
    clock.advance(2000)
    const result = await running
    expect(result.stderr).toBe(
      'Warning: Keys between "a" and "b" will be deleted. Please interrupt the command within ' +
        'next 2 seconds to cancel. You can provide `--range` flag to avoid the delay.\n',
    )
    expect(`${result.stdout}`).toBe('2\n')
  })

  test.each([[['a', 'b', '--range']], [['a']], [['a', '--prefix']]])(
    '%j deletes immediately',
    async (argv) => {
      const clock = createManualClock()
      const deleteRange = async () => DeleteRangeResponse.fromPartial({})
      const connection = () => ({ kv: { deleteRange } })
      const result = await run(['del', ...argv], { connection, clock })
      expect(result).toMatchObject({ code: 0, stderr: '' })
    },
  )
})

describe('compaction', () => {
  const parseError = (text: string) => `strconv.ParseInt: parsing "${text}": invalid syntax`
  test.each<[string[], string, number]>([
    [[], 'compaction command needs 1 argument', 128],
    [['1', '2'], 'compaction command needs 1 argument', 128],
    [['abc'], parseError('abc'), 1],
    [['0x10'], parseError('0x10'), 1],
  ])('rejects %j', (args, message, code) => {
    expect(usageErrorOf(() => parseCompactionOptions({ physical: false }, args))).toEqual([
      message,
      code,
    ])
  })

  test('prints the parsed revision', async () => {
    const kv = { compact: async () => ({}) }
    const result = await run(['compaction', '007', '--physical'], { connection: () => ({ kv }) })
    expect(`${result.stdout}`).toBe('compacted revision 7\n')
  })
})
