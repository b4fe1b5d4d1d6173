// These tests check in a browser that the Space, Cluster and Access views never show outdated or
// unknown figures as current.
import type { Browser } from 'playwright-core'
import { afterAll, beforeAll, expect, onTestFinished, test } from 'vitest'
import { put } from '../../../data/backup/random-writes.js'
import { createTsctl } from '../../../support/cli/tsctl.js'
import { connected } from '../../../support/clients/connecting.js'
import { describeWithBrowser, newPage, startBrowser } from '../../../support/programs/browser.js'
import { eventually } from '../../../support/servers/cluster.js'
import { startEmbedded } from '../../../support/servers/embedded.js'
import { startWebUiServer } from '../../../support/servers/web-ui-server.js'

describeWithBrowser('the figures of the web UI', () => {
  let browser: Browser

  beforeAll(async () => {
    browser = await startBrowser()
  })
  afterAll(() => browser?.close())

  /** Starts a server, runs the command lines `setup`, and opens a view. */
  async function openView(view: string, setup: readonly string[], { path = '', env = {} } = {}) {
    const server = await startEmbedded({ storage: 'memory' })
    onTestFinished(() => server[Symbol.asyncDispose]())
    const tsctl = createTsctl({ server })
    const run = async (line: string) =>
      expect(await tsctl.summary(line.split(' ')), line).toMatch(/^0/)
    for (const line of setup) await run(line)
    const uiServer = await startWebUiServer(['ui', path], {
      ETCDCTL_ENDPOINTS: server.endpoint,
      ...env,
    })
    onTestFinished(() => uiServer[Symbol.asyncDispose]())
    const page = await newPage(browser, { viewport: { width: 1280, height: 800 } })
    onTestFinished(() => page.close())
    await page.goto(uiServer.address)
    const click = (name: string | RegExp) => page.getByRole('button', { name, exact: true }).click()
    await click(view)
    return { server, uiServer, page, run, click }
  }

  test('Space names its revision, is refreshed, and returns from the old revisions', async () => {
    const { page, run, click } = await openView('Space', ['put /a/k 1', 'put /a/k 2'])
    await page.getByText('5 B in 1 key, as of revision 3').waitFor()
    await run('put /b/k 3')
    await click('Refresh')
    await page.getByText('10 B in 2 keys, as of revision 4').waitFor()
    await click(/Measure old revisions/)
    await page.getByText(/10 B in 2 keys, .* in old revisions, as of revision 4/).waitFor()
    await run('put /c/k 4')
    await click('Show current sizes')
    await page.getByText('15 B in 3 keys, as of revision 5').waitFor()
    const file = page.getByRole('region', { name: 'The database file' })
    expect(await file.textContent()).toContain('Current data: 15 B')
    await page.goto(`${page.url()}?at=3`)
    await page.getByText('5 B in 1 key, as of revision 3').waitFor()
    expect(await file.textContent()).not.toContain('Old revisions')
  })

  test('Access separates a key from its prefix, and follows a revoked role', async () => {
    const { page, run } = await openView('Access', [
      'role add one',
      'role grant-permission one read /billing/ --prefix=false',
      'role add all',
      'role grant-permission all readwrite /billing/ --prefix',
      'user add eva --no-password',
      'user grant-role eva one',
    ])
    await page.getByRole('textbox', { name: 'Key' }).fill('/billing/')
    await page.getByText('by one').waitFor()
    const cells = page.locator('th, td')
    expect(await cells.allTextContents()).toEqual([
      ...['User', 'key /billing/', '/billing/'],
      ...['eva one', 'read', '–'],
    ])
    await run('user revoke-role eva one')
    await page.getByText('by one').waitFor({ state: 'detached' })
    expect((await cells.allInnerTexts()).slice(-2)).toEqual(['–', '–'])
  })

  test('a user without permissions is not told that there are no leases or writes', async () => {
    const setup = [
      'put /lock x --ttl 600',
      'role add app',
      'role grant-permission app read /app/ --prefix',
      'user add eva:pw',
      'user grant-role eva app',
      'user add root:pw',
      'auth enable',
    ]
    const asEva = { path: '/app/', env: { ETCDCTL_USER: 'eva:pw' } }
    const { page, run, click } = await openView('Access', setup, asEva)
    await page.getByText('Viewing the leases requires permission').waitFor()
    expect(await page.getByText('No leases').count()).toBe(0)
    await run('--user root:pw user revoke-role eva app')
    await click('Cluster')
    await page.getByText('The writes are unknown').waitFor()
    expect(await page.getByText('No writes').count()).toBe(0)
  })

  test('Cluster ranks the prefixes by bytes or by writes', async () => {
    const { page, server } = await openView('Cluster', [])
    await using connection = await connected(server.endpoint)
    const large = Array.from({ length: 8 }, (_, index) =>
      put(`/large/${index}/k`, 'x'.repeat(1000)),
    )
    const small = Array.from({ length: 5 }, (_, index) => put(`/small/a/${index}`, ''))
    const prefixes = page.locator('.busiest td.mono')
    const writeUntilShown = (prefix: string) =>
      eventually(prefix, async () => {
        await connection.kv.txn({ success: [...large, ...small] })
        const shown = await prefixes.allTextContents()
        return shown.includes(prefix) ? shown : undefined
      })
    expect(await writeUntilShown('(others)')).not.toContain('/small/a/')
    await page.getByRole('combobox', { name: 'Rank the prefixes by' }).selectOption('writes')
    expect((await writeUntilShown('/small/a/'))[0]).toBe('/small/a/')
    await page.getByText('top --sort-by writes').waitFor()
  })

  test('no view shows its last result after tsctl ui has ended', async () => {
    const { page, uiServer, click } = await openView('Cluster', [])
    const otherPage = await newPage(browser)
    onTestFinished(() => otherPage.close())
    await otherPage.goto(uiServer.address)
    await otherPage.getByRole('button', { name: 'Access' }).click()
    const results = [page.getByText('1 of 1 members healthy'), otherPage.getByText('No leases')]
    for (const result of results) await result.waitFor()
    await uiServer[Symbol.asyncDispose]()
    for (const result of results) await result.waitFor({ state: 'detached' })
    await click('Keys')
    expect(await page.getByRole('region', { name: 'Health' }).textContent()).toContain('unknown')
  })
})
