// This module opens the web UI (`tsctl ui`) in a real browser, against a server that holds the
// settings of a few services.
import { mkdir } from 'node:fs/promises'
import path from 'node:path'
import type { Browser, Page } from 'playwright-core'
import { afterAll, beforeAll, beforeEach, expect } from 'vitest'
import { startSyntheticBackup } from '../../../support/backups/synthetic-backup.js'
import { tsctl } from '../../../support/cli/tools.js'
import { testDir } from '../../../support/disks/test-dirs.js'
import { newRoutablePage, startBrowser } from '../../../support/programs/browser.js'
import { type EmbeddedServer, startEmbedded } from '../../../support/servers/embedded.js'
import { startWebUiServer, type WebUiServer } from '../../../support/servers/web-ui-server.js'

/**
 * Gives each test of the calling suite the same keys, and a page that shows them. With
 * `isPageShared`, the tests use one page, and must not change its routes, its clock or its size.
 */
export function useWebPage({ isPageShared = false } = {}) {
  let server: EmbeddedServer
  let uiServer: WebUiServer
  let browser: Browser
  let page: Page
  let env: Record<string, string>
  /** Set in a suite whose tests begin on the page of another UI server. */
  let hasOwnUiServer = false
  /** The uncaught errors and console errors of the browser page. */
  const browserErrors: string[] = []

  const run = async (...args: string[]): Promise<string> => {
    const { code, stdout, lastError } = await tsctl.run(args, env)
    expect(`${code} ${lastError}`, args.join(' ')).toBe('0 ')
    return stdout
  }
  const value = async (key: string): Promise<string> =>
    (await run('get', key, '--print-value-only')).trimEnd()

  async function openPage(): Promise<void> {
    page = await newRoutablePage(browser, { viewport: { width: 1280, height: 800 } })
    page.on('pageerror', (error) => browserErrors.push(error.message))
    // The browser logs every rejected request, and some tests provoke rejections on purpose.
    page.on('console', (line) => {
      if (line.type() === 'error' && !line.text().includes('409')) browserErrors.push(line.text())
    })
  }

  beforeAll(async () => {
    server = await startEmbedded({ storage: 'memory' })
    env = { ETCDCTL_ENDPOINTS: server.endpoint }
    uiServer = await startWebUiServer(['ui', '--write'], env)
    browser = await startBrowser()
    if (isPageShared) await openPage()
  })
  afterAll(async () => {
    await browser?.close()
    await uiServer?.[Symbol.asyncDispose]()
    await server?.[Symbol.asyncDispose]()
  })
  beforeEach(async () => {
    await run('del', '', '--prefix', '--yes')
    for (const service of ['cart', 'checkout']) {
      await run('put', `/app/${service}/mode`, 'live')
      await run('put', `/app/${service}/limits`, '{"burst":400}')
    }
    if (!isPageShared) await openPage()
    if (!hasOwnUiServer) {
      await page.goto(uiServer.address)
      await page.getByRole('option').first().waitFor()
    }
    return async () => {
      await (isPageShared ? page.goto('about:blank') : page.close())
      expect(browserErrors.splice(0)).toEqual([])
    }
  })

  const row = (name: RegExp) =>
    page.getByRole('listbox', { name: 'Keys' }).getByRole('option', { name })
  /**
   * Runs `act` and waits for a status message. The message is shown only briefly, so the wait
   * starts first.
   */
  const expectStatus = async (text: string, act: () => Promise<void>): Promise<void> => {
    const statusShown = page.getByRole('status').getByText(text).waitFor()
    await Promise.all([statusShown, act()])
  }
  /**
   * Runs `act` and holds back the requests for `method`. Resolves, once such a request is sent, to
   * a function that releases them.
   */
  const holdRequests = async (method: string, act: () => Promise<void>): Promise<() => void> => {
    let release = (): void => undefined
    const isReleased = new Promise<void>((resolve) => (release = resolve))
    await page.route(`**/ask/${method}`, async (route) => {
      await isReleased
      await route.continue()
    })
    const requestSent = page.waitForRequest(`**/ask/${method}`)
    await act()
    await requestSent
    return release
  }

  /**
   * Shows a context whose backup records that `burst` was raised this morning. The cluster has
   * compacted that history.
   */
  function useChangeSinceMidnight(): void {
    beforeAll(() => {
      hasOwnUiServer = true
      return () => {
        hasOwnUiServer = false
      }
    })
    beforeEach(async () => {
      const home = testDir()
      const folder = path.join(home, 'backup')
      await mkdir(folder)
      const backup = await startSyntheticBackup(folder, server.endpoint)
      await run('put', '/app/checkout/limits', '{"burst":1200}')
      const changed = JSON.parse(await run('get', 'nothing', '-w', 'json')).header.revision
      const midnight = new Date().setHours(0, 0, 0, 0)
      const morning = (midnight + Date.now()) / 2
      await backup.follow((revision) => (revision < changed ? midnight - 3_600_000 : morning))
      await run('compact', String(changed))
      const contexts = { XDG_CONFIG_HOME: home, XDG_STATE_HOME: home }
      const set = ['context', 'set', 'prod', '--endpoints', server.endpoint, '--backup', folder]
      expect((await tsctl.run(set, contexts)).code).toBe(0)
      const prodUiServer = await startWebUiServer(['--context', 'prod', 'ui', '--write'], contexts)
      await page.goto(prodUiServer.address)
      await page.getByRole('option').first().waitFor()
      return async () => {
        await page.goto('about:blank')
        await prodUiServer[Symbol.asyncDispose]()
      }
    })
  }

  return {
    get page() {
      return page
    },
    get uiServer() {
      return uiServer
    },
    get env() {
      return env
    },
    browserErrors,
    run,
    value,
    row,
    expectStatus,
    holdRequests,
    useChangeSinceMidnight,
  }
}
