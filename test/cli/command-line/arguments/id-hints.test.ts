// Tests the hints for a lease ID or a member ID that is given in decimal, as `-w json` prints it.
import { describe, expect, test } from 'vitest'
import { type RunOptions, run } from '../../../support/cli/run.js'

const exactId = 0x7405a2e272c24e29n

/** JavaScript and jq print the shortest spelling of a double, and `printf %.0f` the exact one. */
const roundedIds = [String(Number(exactId)), String(BigInt(Number(exactId)))]

async function errorOf(argv: readonly string[], options?: RunOptions): Promise<string> {
  const { code, stderr } = await run(argv, { terminal: { columns: 500 }, ...options })
  expect(code).not.toBe(0)
  return stderr
}

const conversionOf = (id: string | bigint): string =>
  `the hexadecimal form of this one is ${BigInt(id).toString(16)}\n`

describe.each([
  'lease timetolive ID',
  'lease revoke ID',
  'lease keep-alive --once ID',
  'put k v --lease ID',
  'find --lease ID',
  'txn --if lease("k")\t=\t"ID" --then get\tk',
  'txn --then put\tk\tv\t--lease=ID',
])('%s', (line) => {
  const errorFor = (id: string) =>
    errorOf(line.split(' ').map((arg) => arg.replace('ID', id).replaceAll('\t', ' ')))

  test.each(roundedIds)('names the rounding of %s, and converts nothing', async (id) => {
    const error = await errorFor(id)
    expect(error).toMatch(/rounded.*--columns lease/)
    expect(error).not.toContain(BigInt(id).toString(16))
  })

  test.each([
    ['that no double spells', String(exactId)],
    ['beside a double', String(BigInt(Number(exactId)) + 1n)],
    ['that a double holds without rounding', String(Number.MAX_SAFE_INTEGER)],
    ['with 0x, although it is a double', '0x7405a2e272c25000'],
  ])('converts an ID %s', async (_, id) => {
    expect(await errorFor(id)).toContain(conversionOf(id))
  })
})

describe('a member ID', () => {
  const withMember = (ID: string): RunOptions => ({
    connection: () => ({
      cluster: { memberList: async () => ({ members: [{ ID, name: 'm1', peerURLs: [] }] }) },
    }),
  })

  test.each(roundedIds)('%s is called rounded, without a word of leases', async (id) => {
    const argv = ['member', 'promote', id]
    const asEtcdctl = await errorOf(argv, { program: 'etcdctl' })
    const asTsctl = await errorOf(argv, withMember(String(exactId)))
    expect(asEtcdctl).toMatch(/rounded.*`member list`/)
    expect(asTsctl).toMatch(/rounded.*the members are m1 \(7405a2e272c24e29\)/)
    expect(asEtcdctl + asTsctl).not.toMatch(/lease|hexadecimal form/)
  })

  test('is converted if it is exact', async () => {
    const error = await errorOf(['member', 'promote', String(exactId)], { program: 'etcdctl' })
    expect(error).toContain(conversionOf(exactId))
  })

  test.each(roundedIds)('%s is converted if a member has exactly that ID', async (id) => {
    expect(await errorOf(['member', 'promote', id], withMember(id))).toContain(conversionOf(id))
  })
})
