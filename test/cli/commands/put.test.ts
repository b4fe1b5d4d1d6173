// Tests the arguments of `put`, with etcdctl's messages and exit codes, and its request.

import { execFileSync } from 'node:child_process'
import { expect, test } from 'vitest'
import { bytesToArg } from '../../../src/cli/command.js'
import { parsePutOptions } from '../../../src/cli/commands/put.js'
import { PutResponse } from '../../../src/protocol/etcd/gen/rpc.js'
import { run } from '../../support/cli/run.js'
import { usageErrorOf } from './usage-errors.js'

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
  [{ lease: '8000000000000000' }, ['k', 'v'], parseError('8000000000000000', 'value out of range')],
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
  expect(await sentRequest(['k', 'v', '--lease=1f'])).toMatchObject({ lease: '31' })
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

test.each([
  [{}, 'plain'],
  [{ lease: '1f', prevKv: true }, 'plain'],
  [{ ifAbsent: true }, 'conditional'],
  [{ ifRev: 0n }, 'conditional'],
  [{ ifValue: '' }, 'conditional'],
  [{ ttl: 5 }, 'conditional'],
  [{ while: true, ttl: 5 }, 'while'],
])('%o selects the mode %s', (flags, mode) => {
  const line = { positionalsBeforeSeparator: 2, typedFlags: [] }
  expect(parsePutOptions({ ...noFlags, ...flags }, ['k', 'v', 'job'], line).mode).toBe(mode)
})

test.each([
  'k -f a.json',
  '-f a.json k',
  'k -f=a.json',
  'k --file a.json',
  'k -file a.json',
  'k --from-file=a.json',
])('put %s first advises a redirection, which stores the file', async (line) => {
  const { code, stderr } = await run(['put', ...line.split(' ')])
  const [advice = '', error] = stderr.split('\n')
  expect([code, error]).toEqual([1, expect.stringMatching(/^Error: unknown (shorthand )?flag/)])
  expect(stderr).not.toMatch(/Did you mean|-- KEY VALUE/)
  // The shell function prints the key and the input that the pasted command would receive.
  const command = /use `(put KEY < FILE)`$/.exec(advice)?.[1]?.replace('FILE', '"$0"')
  const script = `put() { echo "$@"; cat; }; ${command}`
  const received = execFileSync('sh', ['-c', script, import.meta.filename])
  const value = received.subarray('KEY\n'.length)
  expect(`${received}`).toMatch(/^KEY\n\/\/ Tests the arguments of `put`/)
  expect(await sentRequest(['KEY'], value)).toMatchObject({ value })
})

test.each([
  'put k -f',
  'put k -foo',
  'put k v --key-file a',
  'put k v --while rm -f a',
  'get -f a',
])('%s gets no advice about a file', async (line) => {
  expect((await run(line.split(' '))).stderr).not.toContain('< FILE')
})
