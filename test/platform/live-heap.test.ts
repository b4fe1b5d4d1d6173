// Tests that the measured heap includes live objects, and no longer includes them once released.
import { execFile } from 'node:child_process'
import { promisify } from 'node:util'
import { expect, test } from 'vitest'

const moduleUrl = new URL('../../src/platform/live-heap.ts', import.meta.url)

// The script has a process of its own, because a worker's heap has what earlier tests left behind.
const script = `
import { watchLiveHeap } from '${moduleUrl}'
const liveBytes = watchLiveHeap()
async function measure() {
  for (let count = 0; count < 10; count++) {
    gc()
    await new Promise(setImmediate)
  }
  return liveBytes()
}
const before = await measure()
const held = [Array.from({ length: 4_000_000 }, () => 0.5)]
const during = await measure()
held.pop()
console.log(JSON.stringify({ before, during, after: await measure() }))
`

test('the measurement follows the objects that survive garbage collections', async () => {
  const args = ['--expose-gc', '--import=tsx', '--input-type=module', '--eval', script]
  const { stdout } = await promisify(execFile)(process.execPath, args)
  const { before, during, after } = JSON.parse(stdout)
  expect(before).toBeGreaterThan(0)
  expect(during).toBeGreaterThan(before + 20e6)
  expect(after).toBeGreaterThan(0)
  expect(after).toBeLessThan(before + 10e6)
})
