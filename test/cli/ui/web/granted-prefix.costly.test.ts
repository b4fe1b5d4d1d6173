// This test checks in a real browser that the list follows a granted prefix without a final slash.
import { onTestFinished, test } from 'vitest'
import { describeWithBrowser, newPage, startBrowser } from '../../../support/programs/browser.js'
import { startEmbedded } from '../../../support/servers/embedded.js'
import { startWebUiServer } from '../../../support/servers/web-ui-server.js'
import { setUpRestrictedUser } from '../live-fixture.js'

describeWithBrowser('the web UI with a grant of svc-', () => {
  test('lists a key that is created later', async () => {
    await using server = await startEmbedded({ storage: 'memory' })
    const { asRoot, userEnv } = await setUpRestrictedUser(server.endpoint, ['svc- --prefix'])
    await asRoot('put svc-a/mode first')
    await using ui = await startWebUiServer(['ui'], userEnv)
    const browser = await startBrowser()
    onTestFinished(() => browser.close())
    const page = await newPage(browser, { viewport: { width: 1280, height: 800 } })
    await page.goto(ui.address)
    const keys = page.getByRole('listbox', { name: 'Keys' })
    await keys.getByRole('option', { name: /first/ }).waitFor()
    await page
      .getByRole('region', { name: 'Updates' })
      .filter({ hasText: /^ live$/ })
      .waitFor()
    await asRoot('put svc-b second')
    await keys.getByRole('option', { name: /second/ }).waitFor()
  })
})
