// This test uses the web UI in a real browser on a distant cluster that is written to all the time.
import { expect, onTestFinished, test } from 'vitest'
import { startCluster } from '../../../../src/sdk/test-server/cluster.js'
import { ignoreStalls } from '../../../support/clocks/stalls.js'
import { startDelayingProxy } from '../../../support/network/delaying-proxy.js'
import { describeWithBrowser, newPage, startBrowser } from '../../../support/programs/browser.js'
import { startWebUiServer } from '../../../support/servers/web-ui-server.js'
import { commandRunner } from '../live-fixture.js'

// The members time out their requests and their peer connections after a few seconds.
ignoreStalls()

describeWithBrowser('the web UI on a busy cluster', () => {
  test('edits, compares and restores while the leader changes', async () => {
    await using cluster = await startCluster()
    const proxies = await Promise.all(
      cluster.endpoints.map((url) => startDelayingProxy(Number(new URL(url).port), 50)),
    )
    using _proxies = {
      [Symbol.dispose]() {
        for (const proxy of proxies) proxy[Symbol.dispose]()
      },
    }
    const run = commandRunner({ ETCDCTL_ENDPOINTS: cluster.endpoints.join(',') })
    const storedMode = async () => (await run('get /app/mode --print-value-only')).trim()
    await run('put /app/mode first')

    // The round trips of a proxy pace these writes. One may fail when its member stops.
    const proxied = proxies.map(({ port }) => `127.0.0.1:${port}`)
    const writer = await cluster.etcd({ endpoints: proxied })
    let isWriting = true
    const writing = (async () => {
      for (let count = 0; isWriting; count++)
        await writer.put('/app/busy', String(count)).catch(() => undefined)
    })()
    await using _writer = {
      [Symbol.asyncDispose]() {
        isWriting = false
        return writing
      },
    }

    await using ui = await startWebUiServer(['ui', '/app/', '--write'], {
      ETCDCTL_ENDPOINTS: proxied.join(','),
    })
    const browser = await startBrowser()
    onTestFinished(() => browser.close())
    const page = await newPage(browser, { viewport: { width: 1280, height: 800 } })
    await page.goto(ui.address)
    const button = (name: string | RegExp) => page.getByRole('button', { name, exact: true })
    const keys = page.getByRole('listbox', { name: 'Keys' })
    const changes = page.getByRole('listbox', { name: 'Changes' })
    const value = page.getByRole('region', { name: 'The value' })
    async function confirm(): Promise<void> {
      await button(/^Write 1 key/).click()
      await button('Cancel').waitFor({ state: 'detached' })
    }

    await keys.getByRole('option', { name: /busy/ }).click()
    await changes.getByRole('option').first().waitFor()

    await keys.getByRole('option', { name: /mode/ }).click()
    await button('Edit').click()
    await page.getByRole('textbox', { name: 'Value' }).fill('second')
    await confirm()
    expect(await storedMode()).toBe('second')

    await changes.getByText('first → second').waitFor()
    await value.getByText('second').waitFor()
    await button('Compare').click()
    await value.getByText('first').waitFor()
    // A member that stops gracefully hands its leadership to another. It is not started again,
    // because it could then forward a write on a new stream whose dial the leader has given up.
    // Such a write times out, whereas one that is lost with a leader is proposed again.
    await (await cluster.leader()).stop()
    await run('put /app/mode third')
    await value.getByText('third').waitFor()

    await changes.getByText('first', { exact: true }).click()
    await button('Restore…').click()
    await confirm()
    expect(await storedMode()).toBe('first')
  })
})
