// This benchmark measures `tsctl ui` with a million keys in one directory: the time until the first
// keys appear, the latency of a key press, and the memory use of the browser page and the command
// after scrolling through 100,000 rows. Times are taken inside the page, so they reflect what a
// user experiences.
import { once } from 'node:events'
import type { Page } from 'playwright-core'
import { startBrowser } from '../../test/support/programs/browser.js'
import type { BenchContext } from '../core-benchmarks.js'
import { formatSamples } from '../harness/comparison.js'
import { clientEnv, residentBytes, startProgram, tsctl } from '../harness/processes.js'
import { keyCount, startVisitsServer } from './visits.js'

const scrolledRows = keyCount / 10
const rounds = 5
const keySequence = Array.from({ length: 40 }, (_, index) =>
  index % 10 === 9 ? 'PageDown' : 'ArrowDown',
)

export async function benchWebUi({ dir, print }: BenchContext): Promise<void> {
  await using server = await startVisitsServer(dir)
  const env = clientEnv(server.port)
  const command = startProgram(tsctl, ['ui', '/visits/', '--no-open'], { env, stdout: 'pipe' })
  const browser = await startBrowser()
  try {
    if (command.stdout === null) throw new Error('ui has no output')
    const [url] = await once(command.stdout, 'data')
    print(`${keyCount.toLocaleString('en')} keys in one directory`)
    await measurePage(String(url).trim(), command.pid ?? 0)
  } finally {
    await browser.close()
    command.kill()
  }

  async function measurePage(url: string, pid: number): Promise<void> {
    const firstRowTimesMs: number[] = []
    let tab: Page | undefined
    for (let round = 0; round <= rounds; round++) {
      await tab?.close()
      tab = await browser.newPage({ viewport: { width: 1280, height: 800 } })
      await tab.addInitScript({ content: rowObserverScript })
      // Do not use a locator here, because its script would run in the page before the first row
      // appears.
      const hasRow = tab.waitForEvent('console')
      await Promise.all([hasRow, tab.goto(url)])
      // The first round is included even though all caches are cold, as they are for a user.
      firstRowTimesMs.push(await tab.evaluate('firstRowMs'))
    }
    if (tab === undefined) return
    print(
      `first keys on the screen: ${formatSamples(firstRowTimesMs, 0, 'ms')}; goal at most 300 ms`,
    )
    const latenciesMs = await measureKeyPresses(tab, keySequence)
    print(
      `from a key press to its effect: ${formatSamples(latenciesMs, 0, 'ms')}; goal at most 50 ms`,
    )
    const [endKeyMs = 0] = await measureKeyPresses(tab, ['End'])
    print(`from End to the last key: ${endKeyMs.toFixed(0)} ms`)
    await measureKeyPresses(tab, ['Home'])
    const before = await measureMemory(tab, pid)
    await scrollDown(tab)
    const after = await measureMemory(tab, pid)
    for (const [index, label] of ['page', 'command'].entries()) {
      const [from, to] = [before[index] ?? 0, after[index] ?? 0].map((bytes) =>
        (bytes / 2 ** 20).toFixed(0),
      )
      print(`memory of the ${label}: ${from} MiB, after ${scrolledRows} rows ${to} MiB`)
    }
  }
}

/**
 * A script for the page that records when the first row appears and when the selected row changes.
 */
const rowObserverScript = `
  globalThis.effects = []
  let pressedMs = 0
  let chosen = null
  addEventListener('keydown', () => { pressedMs = performance.now() }, true)
  new MutationObserver(() => {
    if (globalThis.firstRowMs === undefined && document.querySelector('.row') !== null) {
      requestAnimationFrame(() => {
        globalThis.firstRowMs ??= performance.now()
        console.log('the first row is there')
      })
    }
    const row = document.querySelector('.row[aria-selected=true]')?.title ?? null
    if (pressedMs === 0 || row === chosen) return
    chosen = row
    const from = pressedMs
    pressedMs = 0
    requestAnimationFrame(() => effects.push(performance.now() - from))
  }).observe(document, { subtree: true, childList: true, attributes: true })`

async function measureKeyPresses(tab: Page, keys: readonly string[]): Promise<number[]> {
  await tab.locator('.rows').focus()
  await tab.evaluate('effects.length = 0')
  for (const [index, key] of keys.entries()) {
    await tab.keyboard.press(key)
    // `waitForFunction()` cannot be used, because the page's security policy forbids `eval()`.
    await tab.evaluate(`new Promise((done) => {
      const look = () => (effects.length > ${index} ? done() : requestAnimationFrame(look))
      look()
    })`)
  }
  return tab.evaluate('effects')
}

/** Scrolls down in steps, as a user would, through `scrolledRows` rows. */
async function scrollDown(tab: Page): Promise<void> {
  await tab.evaluate(`(async () => {
    const list = document.querySelector('.rows')
    while (list.scrollTop < ${scrolledRows * 24}) {
      list.scrollTop += 4800
      await new Promise(requestAnimationFrame)
    }
  })()`)
}

async function measureMemory(
  tab: Page,
  pid: number,
): Promise<readonly [page: number, command: number]> {
  const session = await tab.context().newCDPSession(tab)
  await session.send('HeapProfiler.collectGarbage')
  const { usedSize } = await session.send('Runtime.getHeapUsage')
  await session.detach()
  return [usedSize, residentBytes(pid)]
}
