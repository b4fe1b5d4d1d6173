// These tests check in a real browser that the page never calls a change unwritten once it has sent
// the write.
import type { Browser } from 'playwright-core'
import { afterAll, beforeAll, expect, onTestFinished, test } from 'vitest'
import {
  describeWithBrowser,
  newRoutablePage,
  startBrowser,
} from '../../../support/programs/browser.js'
import { startEmbedded } from '../../../support/servers/embedded.js'
import { startWebUiServer } from '../../../support/servers/web-ui-server.js'
import { commandRunner } from '../live-fixture.js'

describeWithBrowser('the outcome of a write in the web UI', () => {
  let browser: Browser
  beforeAll(async () => {
    browser = await startBrowser()
  })
  afterAll(() => browser?.close())

  async function openKey() {
    const server = await startEmbedded({ storage: 'memory' })
    onTestFinished(() => server[Symbol.asyncDispose]())
    const env = { ETCDCTL_ENDPOINTS: server.endpoint }
    const run = commandRunner(env)
    await run('put /k old')
    const ui = await startWebUiServer(['ui', '/k', '--write'], env)
    onTestFinished(() => ui[Symbol.asyncDispose]())
    const page = await newRoutablePage(browser)
    onTestFinished(() => page.close())
    await page.goto(ui.address)
    const click = (name: string | RegExp) => page.getByRole('button', { name, exact: true }).click()
    return { page, click, run }
  }

  test('is unknown in a preview and after Cancel, until the response arrives', async () => {
    const { page, click, run } = await openKey()
    let release = (): void => undefined
    const isReleased = new Promise<void>((resolve) => (release = resolve))
    await page.route('**/ask/write', (route) => isReleased.then(() => route.continue()))
    const preview = page.getByRole('region', { name: 'Change', exact: true })
    await click('Delete…')
    await preview.getByText('Nothing is written yet').waitFor()
    await click(/^Delete 1 key/)
    await preview.getByText('its outcome is unknown').waitFor()
    await click('Cancel')
    await page.getByRole('status').getByText('its outcome is unknown').waitFor()
    release()
    await page.getByRole('status').getByText('Press u to undo').waitFor()
    expect(await run('get /k')).toBe('')
  })

  test('stays unknown if the request ends without a response', async () => {
    const { page, click } = await openKey()
    await page.route('**/ask/write', (route) => route.abort('connectionreset'))
    await click('Edit')
    await page.getByRole('textbox', { name: 'Value' }).fill('new')
    await click(/^Write 1 key/)
    await page.getByText('Writing failed').waitFor()
    await click('Cancel')
    const question = page.getByRole('alert').filter({ hasText: 'Discard your edit?' })
    expect(await question.textContent()).toContain('The outcome of the write is unknown')
  })
})
