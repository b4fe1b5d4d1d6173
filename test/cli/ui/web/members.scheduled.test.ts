// This test checks the web UI (`tsctl ui`) while a cluster loses its members.
import type { Browser } from 'playwright-core'
import { afterAll, beforeAll, expect, test } from 'vitest'
import { type RunningCluster, startCluster } from '../../../../src/sdk/test-server/cluster.js'
import { ignoreStalls } from '../../../support/clocks/stalls.js'
import { describeWithBrowser, newPage, startBrowser } from '../../../support/programs/browser.js'
import { eventually } from '../../../support/servers/cluster.js'
import { startWebUiServer, type WebUiServer } from '../../../support/servers/web-ui-server.js'

// A health probe that times out in a stall changes the members' state, which restarts the checks.
ignoreStalls()

describeWithBrowser('a cluster', () => {
  let cluster: RunningCluster
  let uiServer: WebUiServer
  let browser: Browser

  beforeAll(async () => {
    cluster = await startCluster()
    const etcd = await cluster.etcd()
    await etcd.put('/app/mode', 'live')
    uiServer = await startWebUiServer(['ui'], { ETCDCTL_ENDPOINTS: cluster.endpoints.join(',') })
    browser = await startBrowser()
  })
  afterAll(async () => {
    await browser?.close()
    await uiServer?.[Symbol.asyncDispose]()
    await cluster?.[Symbol.asyncDispose]()
  })

  test('that loses a member is shown as degraded, and its keys stay readable without a quorum', async () => {
    const page = await newPage(browser)
    await page.goto(uiServer.address)
    await page.getByText('live', { exact: true }).first().waitFor()
    const health = page.getByRole('region', { name: 'Health' })
    await health.getByRole('link', { name: '3 of 3 members healthy' }).click()
    await page.getByRole('heading', { name: '3 of 3 members healthy' }).waitFor()
    await page.getByText('checks passed').waitFor()
    // On a busy machine, doctor correctly reports that the cluster is slow.
    const steps = await page.locator('.finding b').allTextContents()
    const speedSteps = ['read', 'write', 'disk', 'peers', 'elections', 'load']
    expect(steps.filter((step) => !speedSteps.includes(step))).toEqual([])
    expect(await page.getByText('No problems').isVisible()).toBe(steps.length === 0)
    const etcd = await cluster.etcd()
    const busiest = page.getByRole('link', { name: '/busy/<b>/' })
    await eventually('the prefix', async () => {
      await etcd.put('/busy/<b>/k', 'v')
      return (await busiest.isVisible()) || undefined
    })
    expect(await busiest.getAttribute('href')).toBe('#keys?in=/busy/%3Cb%3E/')
    await etcd.delete('/busy/<b>/k')
    await page.locator('figure', { hasText: /Watchers(\d+ watchers?){3}/ }).waitFor()
    const leader = await cluster.leader()
    const followers = cluster.members.filter((member) => member !== leader)
    await followers[0]?.kill()
    await page.getByRole('heading', { name: '2 of 3 members' }).waitFor()
    await page
      .getByRole('row', { name: followers[0]?.name ?? '' })
      .locator('.bad')
      .first()
      .waitFor()
    // Only the findings of `doctor` name a step. On a slow machine, `top` reports the member too.
    const findings = page.locator('.finding:has(b)', { hasText: followers[0]?.name ?? '' })
    await findings.first().waitFor()

    await followers[1]?.kill()
    await page.getByRole('heading', { name: 'no quorum' }).waitFor()
    await page.getByRole('button', { name: 'Keys' }).click()
    await page.getByText('as of').waitFor()
    await page.reload()
    await page.getByRole('option', { name: /mode live/ }).waitFor()
    const { rows } = await uiServer.call('rows', { prefix: '', after: undefined, at: undefined })
    expect(rows.map(({ key }) => key)).toEqual(['/app/mode'])
  })
})
