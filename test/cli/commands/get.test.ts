// Tests the arguments of `get`, with etcdctl's messages and exit codes, and its request.
import { Command } from 'commander'
import { expect, test } from 'vitest'
import { bytesToArg, type DefinedCommand } from '../../../src/cli/command.js'
import { getCommand, parseGetOptions } from '../../../src/cli/commands/get.js'
import { RangeResponse } from '../../../src/protocol/etcd/gen/rpc.js'
import { lastLine, run } from '../../support/cli/run.js'
import { conflictMessage, tooMany, usageErrorOf } from './usage-errors.js'

/** Returns the flag values that the parser produces when no flag is given. */
function defaultFlags(command: DefinedCommand): Record<string, unknown> {
  const { options } = command.declareArgs(new Command())
  return Object.fromEntries(options.map((one) => [one.attributeName(), one.defaultValue]))
}

type GetFlags = Parameters<typeof parseGetOptions>[0]
const getFlags = (flags: Partial<GetFlags>): GetFlags =>
  ({ ...defaultFlags(getCommand), ...flags }) as GetFlags

const noKey = 'get command needs one argument as key and an optional argument as range_end'
test.each<[Partial<GetFlags>, string[], string, number]>([
  [{}, [], noKey, 128],
  [{ prefix: true, fromKey: true }, ['k'], conflictMessage('--prefix', '--from-key'), 128],
  [{ keysOnly: true, countOnly: true }, ['k'], conflictMessage('--keys-only', '--count-only'), 128],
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
  [['--count-only', '-w', 'json'], '--count-only is only for `--write-out=fields`'],
  [['--print-value-only', '-w', 'json'], 'print-value-only is only for `--write-out=simple`'],
])('rejects %j, as etcdctl only after sending the request', async (flags, message) => {
  for (const [program, requestCount] of [
    ['etcdctl', 1],
    ['tsctl', 0],
  ] as const) {
    const result = await run(['get', 'k', ...flags], { connection, program })
    expect([result.code, lastLine(result)]).toEqual([128, `Error: ${message}`])
    expect(result.dialled).toHaveLength(requestCount)
  }
})

test('--count-only prints the count in the fields format', async () => {
  const result = await run(['get', 'k', '--count-only', '-w', 'fields'], { connection })
  expect(result.code).toBe(0)
  expect(`${result.stdout}`).toContain('"Count" : 0\n')
})
