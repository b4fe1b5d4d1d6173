// This module starts a headless Chromium for tests, taken from the CHROMIUM variable or from PATH.
// If there is none, the suites that need it are skipped with that reason; with INTEROP=required
// they fail instead.
import { AsyncLocalStorage } from 'node:async_hooks'
import { type Browser, type BrowserContextOptions, chromium, type Page } from 'playwright-core'
import { beforeAll, describe, vi } from 'vitest'
import { needsInstalled } from '../runner/skipping.js'
import { findProgram } from './find-program.js'

const program = process.env.CHROMIUM ?? findProgram('chromium', 'chromium-browser', 'google-chrome')

/** Declares a suite that needs a browser. */
export function describeWithBrowser(name: string, suite: () => void): void {
  describe(name, needsInstalled(program !== undefined, 'Chromium'), () => {
    disableAsyncStorageAfterSuite()
    suite()
  })
}

/**
 * Playwright enables an `AsyncLocalStorage` and never disables it. Before Node 24, that slows down
 * every promise of the process, and so every test file that the worker runs afterwards.
 */
function disableAsyncStorageAfterSuite(): void {
  beforeAll(() => {
    const run = vi.spyOn(AsyncLocalStorage.prototype, 'run')
    return () => {
      for (const storage of new Set(run.mock.contexts)) {
        if (storage instanceof AsyncLocalStorage) storage.disable()
      }
      run.mockRestore()
    }
  })
}

/** These flags keep Chromium from contacting anything except the page that a test opens. */
const offlineFlags = [
  '--disable-background-networking',
  '--disable-component-update',
  '--disable-gpu',
  '--disable-quic',
  '--disable-sync',
  '--no-first-run',
]

export function startBrowser(): Promise<Browser> {
  if (program === undefined) throw new Error('no Chromium on PATH')
  return chromium.launch({ executablePath: program, args: offlineFlags })
}

/** A busy machine can exceed Playwright's default of 30 s, and vitest ends a test after 300 s. */
const pageTimeoutMs = 150_000

export async function newPage(browser: Browser, options?: BrowserContextOptions): Promise<Page> {
  const page = await browser.newPage(options)
  page.setDefaultTimeout(pageTimeoutMs)
  return page
}

/**
 * Opens a page on which a test may call `page.route()` at any time. The first route of a page turns
 * on interception, which reaches a loaded document only after the call has resolved. A request in
 * between is neither routed nor reported. This page keeps interception on from its start.
 */
export async function newRoutablePage(
  browser: Browser,
  options?: BrowserContextOptions,
): Promise<Page> {
  const page = await newPage(browser, options)
  await page.route('**/never-requested', (route) => route.abort())
  return page
}
