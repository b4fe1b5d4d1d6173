// Tests that the measured heap includes live objects, and no longer includes them once released.
import { execFile } from 'node:child_process'
import path from 'node:path'
import { promisify } from 'node:util'
import { build } from 'esbuild'
import { expect, test } from 'vitest'

const resolveDir = path.join(import.meta.dirname, '../../../src/platform/memory')

// The script has a process of its own, because a worker's heap has what earlier tests left behind.
const script = `
import { watchLiveHeap } from './live-heap.js'
const liveBytes = watchLiveHeap()
async function measure() {
  for (let count = 0; count < 10; count++) {
    gc()
    await new Promise(setImmediate)
  }
  return liveBytes()
}
const before = await measure()
const held = [new Array(4_000_000).fill(0.5)]
const during = await measure()
held.pop()
console.log(JSON.stringify({ before, during, after: await measure() }))
`

test('the measurement follows the objects that survive garbage collections', async () => {
  const { outputFiles } = await build({
    stdin: { contents: script, resolveDir },
    bundle: true,
    write: false,
    platform: 'node',
    format: 'esm',
  })
  const args = ['--expose-gc', '--input-type=module', '--eval', outputFiles[0]?.text ?? '']
  const { stdout } = await promisify(execFile)(process.execPath, args)
  const { before, during, after } = JSON.parse(stdout)
  expect(before).toBeGreaterThan(0)
  expect(during).toBeGreaterThan(before + 20e6)
  expect(after).toBeGreaterThan(0)
  expect(after).toBeLessThan(before + 10e6)
})
