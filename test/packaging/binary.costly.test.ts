// This test checks the arguments of the script that compiles the single executable, without
// compiling anything. `npm run check:install` tests the executable itself.

import { spawnSync } from 'node:child_process'
import path from 'node:path'
import { expect, test } from 'vitest'
import { allTargets, defaultCompilation } from '../../packaging/targets.mjs'
import { repetitions } from '../support/runner/repetitions.js'

const script = path.join(import.meta.dirname, '../../packaging/binary.mjs')

const targets = repetitions({
  always: ['linux-x64,toString'],
  all: ['plan9-x64', 'linux-x64,toString', ''],
})

test.each(targets)('rejects the unknown target "%s"', (target) => {
  const { status, stderr } = spawnSync(process.execPath, [script, '--target', target])
  expect(status).toBe(1)
  const known = 'linux-x64, linux-x64-bytecode, linux-arm64, linux-x64-musl, linux-arm64-musl, '
  const others = 'darwin-x64, darwin-arm64, windows-x64, windows-arm64, or all'
  const name = target.split(',').at(-1)
  expect(stderr.toString()).toBe(`unknown target ${name}; use ${known}${others}\n`)
})

test('only linux-x64 is compiled ahead of time, and only on linux-x64', () => {
  const compiled = allTargets
    .flatMap((target) => allTargets.map((host) => [target, host]))
    .filter(([target, host]) => defaultCompilation(target, host) !== 'bytecode')
  expect(compiled).toEqual([['linux-x64', 'linux-x64']])
})

test.each(['--bytecode', '--target=darwin-arm64'])('rejects --aot-harden with %s', (flag) => {
  const { status, stderr } = spawnSync(process.execPath, [script, '--aot-harden', flag])
  expect([status, String(stderr)]).toEqual([1, expect.stringContaining('--aot-harden needs')])
})
