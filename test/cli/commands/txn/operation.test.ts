// These tests pass every flag of `get`, `put` and `del` to the operation of that name in `txn`. A
// flag must change the request or be refused, unless it is listed as an exception.

import { describe, expect, test } from 'vitest'
import { delCommand } from '../../../../src/cli/commands/del.js'
import { getCommand } from '../../../../src/cli/commands/get.js'
import { putCommand } from '../../../../src/cli/commands/put.js'
import { parseOperation } from '../../../../src/cli/commands/txn/operation.js'
import { collectFlags } from '../../../../src/cli/framework/arguments/resolve-command.js'
import { exitCodeOf } from '../../../../src/cli/framework/errors.js'
import type { Clock } from '../../../../src/platform/time/clock.js'
import { systemClock } from '../../../../src/platform/time/clock.js'

/** A clock that skips the delay before a range deletion. */
const clock: Clock = { ...systemClock, after: (_ms, callback) => systemClock.after(0, callback) }

async function parse(line: string) {
  let warnings = ''
  const warn = (text: string): void => {
    warnings += text
  }
  const result = await parseOperation({ clock, writeStderr: warn, onWarning: warn }, line).catch(
    (error) => ({ exitCode: exitCodeOf(error) }),
  )
  return { result, warnings }
}

/** The flags that etcdctl 3.7 has. It ignores those in `exceptions`, too. */
const etcdctlFlags = `consistency order sort-by limit prefix from-key rev keys-only count-only
  print-value-only min-create-rev max-create-rev min-mod-rev max-mod-rev stream lease prev-kv
  ignore-value ignore-lease range`.split(/\s+/)
const exceptions = ['print-value-only', 'stream']

const values: Record<string, string> = { consistency: 's', order: 'DESCEND', 'sort-by': 'VALUE' }

/** The arguments for the flags that need other than the usual ones. */
const specialArgs: Record<string, string> = { 'ignore-value': 'put a', range: 'del a b' }

describe.each([
  ['get a', getCommand],
  ['put a 1', putCommand],
  ['del a', delCommand],
])('%s', (usualLine, command) => {
  test.each(collectFlags(command.declareArgs))('--$name', async ({ name, isBoolean }) => {
    const line = specialArgs[name] ?? usualLine
    const without = await parse(line)
    const parsed = await parse(`${line} --${name}${isBoolean ? '' : `=${values[name] ?? 7}`}`)
    if (exceptions.includes(name)) {
      expect(parsed).toEqual({ ...without, warnings: `--${name} has no effect in a transaction` })
    } else if (etcdctlFlags.includes(name)) {
      expect(parsed.result).not.toHaveProperty('exitCode')
      expect(parsed).not.toEqual(without)
    } else {
      expect(parsed).toEqual({ result: { exitCode: 3 }, warnings: `unknown flag: --${name}\n` })
    }
  })
})
