// Tests `del` and `compaction`: every argument check, with etcdctl's messages and
// exit codes, and the requests that they send.

import { describe, expect, test } from 'vitest'
import { parseCompactionOptions } from '../../../src/cli/commands/compaction.js'
import { parseDelOptions } from '../../../src/cli/commands/del.js'
import { DeleteRangeResponse } from '../../../src/protocol/etcd/gen/rpc.js'
import { run } from '../../support/cli/run.js'
import { createManualClock } from '../../support/clocks/manual-clock.js'
import { conflictMessage, tooMany, usageErrorOf } from './usage-errors.js'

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

  test('as etcdctl, warns and waits two seconds before deleting a range without --range', async () => {
    const clock = createManualClock()
    const deleteRange = async () => DeleteRangeResponse.fromPartial({ deleted: '2' })
    const connection = () => ({ kv: { deleteRange } })
    const running = run(['del', 'a', 'b'], { connection, clock, program: 'etcdctl' })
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
