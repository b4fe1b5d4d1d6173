// These tests pass every flag of `get`, `put` and `del` to the operation of that name in `txn`. A
// flag must change the request or be refused, unless it is listed as an exception.

import { describe, expect, test } from 'vitest'
import { collectFlags } from '../../../../src/cli/command-line/resolve-command.js'
import { delCommand } from '../../../../src/cli/commands/del.js'
import { getCommand } from '../../../../src/cli/commands/get.js'
import { putCommand } from '../../../../src/cli/commands/put.js'
import { TxnResponse } from '../../../../src/protocol/etcd/gen/rpc.js'
import { run } from '../../../support/cli/run.js'

async function parse(line: string) {
  let request: unknown
  async function txn(sent: unknown) {
    request = sent
    return TxnResponse.fromPartial({ succeeded: true })
  }
  const connection = () => ({ kv: { txn } })
  const { code, stderr } = await run(['txn', '-w', 'json', '--then', line], { connection })
  return { code, request, stderr }
}

/** The flags that etcdctl 3.7 has and honors, and --yes. */
const acceptedFlags = `consistency order sort-by limit prefix from-key rev keys-only count-only
  min-create-rev max-create-rev min-mod-rev max-mod-rev lease prev-kv ignore-value ignore-lease
  range yes`.split(/\s+/)
/** The exit codes with the flags that etcdctl ignores. */
const ignoredFlags: Record<string, number> = { 'print-value-only': 128, stream: 0 }

const values: Record<string, string> = { consistency: 's', order: 'DESCEND', 'sort-by': 'VALUE' }

/** The arguments for the flags that need other than the usual ones. */
const specialArgs: Record<string, string> = {
  'ignore-value': 'put a',
  range: 'del a b',
  yes: 'del / --prefix',
}

describe.each([
  ['get a', getCommand],
  ['put a 1', putCommand],
  ['del a', delCommand],
])('%s', (usualLine, command) => {
  test.each(collectFlags(command.declareArgs))('--$name', async ({ name, isBoolean }) => {
    const line = specialArgs[name] ?? usualLine
    const without = await parse(line)
    const parsed = await parse(`${line} --${name}${isBoolean ? '' : `=${values[name] ?? 7}`}`)
    if (name in ignoredFlags) {
      expect(parsed.code).toBe(ignoredFlags[name])
      expect(parsed.stderr).toContain(`--${name} has no effect in a transaction`)
    } else if (acceptedFlags.includes(name)) {
      expect(parsed).toMatchObject({ code: 0, stderr: '' })
      expect(parsed.request).not.toEqual(without.request)
    } else {
      expect(parsed).toMatchObject({ code: 3, request: undefined })
      expect(parsed.stderr).toMatch(`unknown flag: --${name}\n`)
    }
  })
})
