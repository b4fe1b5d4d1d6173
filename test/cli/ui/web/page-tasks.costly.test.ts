// These tests continue page.costly.test.ts in a real browser: the keyboard, conflicts, long lists,
// the layout and accessibility. Each needs a page of its own, and seconds of rendering.
import axe from 'axe-core'
import { describe, expect, test } from 'vitest'
import type { Row, RowsParams } from '../../../../src/cli/ui/model/protocol.js'
import { tsctl } from '../../../support/cli/tools.js'
import { startCuttingProxy } from '../../../support/network/cutting-proxy.js'
import { describeWithBrowser } from '../../../support/programs/browser.js'
import { startWebUiServer } from '../../../support/servers/web-ui-server.js'
import { contentsAfterRestore, startClusterWithLostKeys } from '../lost-keys.js'
import { useWebPage } from './page-fixture.js'

/** The members of a DOM element that these tests use. */
interface DomElement {
  getBoundingClientRect(): { readonly top: number; readonly bottom: number }
  getAttribute(name: string): string | null
}

describeWithBrowser('the web UI', () => {
  const web = useWebPage()

  describe('a change made since midnight', () => {
    web.useChangeSinceMidnight()

    test('is found, compared and reverted, and the revert undone, with the keyboard alone', async () => {
      const { page, value, expectStatus } = web
      const keys = async (...all: string[]): Promise<void> => {
        for (const key of all) await page.keyboard.press(key)
      }
      await keys('/')
      // No input is lost if characters arrive faster than frames are rendered.
      await page.evaluate(`(async () => {
        for (const letter of '1200') {
          document.activeElement.value += letter
          document.activeElement.dispatchEvent(new Event('input', { bubbles: true }))
          await undefined
        }
      })()`)
      // The shorter search terms have matches too; the list footer shows when the final search is
      // complete.
      await page.waitForURL(/find=1200/)
      await page.getByText('1 key found,').waitFor()
      await keys('Enter', 'ArrowDown')
      await page.getByText('burst 400 → 1200').first().waitFor()
      await keys('h')
      await page.locator('.code .deleted', { hasText: '400' }).waitFor()
      // As in the terminal UI, this restores the value that the selected change wrote, not the
      // value before it.
      await keys('ArrowDown', 'b')
      await page.getByText('burst 1200 → 400').first().waitFor()
      await keys('Escape', 'Escape', 'Escape', '@')
      await page.getByRole('textbox', { name: 'Revision or time' }).waitFor()
      await page.keyboard.type('00:00')
      await keys('Enter')
      await page.locator('.rows:focus').waitFor()
      await page.getByText(': 1 changed').waitFor()
      await keys('b')
      await page.getByText('burst 1200 → 400').first().waitFor()
      await expectStatus('written', () => keys('Control+Enter'))
      expect(await value('/app/checkout/limits')).toBe('{"burst":400}')
      await keys('Escape', 'u')
      await page.getByText('burst 400 → 1200').first().waitFor()
      await keys('Control+Enter')
      await expect.poll(() => value('/app/checkout/limits')).toBe('{"burst":1200}')
    })
  })

  test('writes the current text of the editor, to the key that is being edited', async () => {
    const { page, value, row, expectStatus, holdRequests } = web
    const showValue = await holdRequests('value', () => row(/checkout\/ ?limits/).click())
    await page.keyboard.press('e')
    showValue()
    const field = page.getByRole('textbox', { name: 'Value' })
    expect(await field.inputValue()).toBe('{"burst":400}')
    await field.fill('{"burst":500}')
    await page.getByText('burst 400 → 500').waitFor()
    // The confirmation applies to the current editor content, not to earlier content or to another
    // key.
    const showPlan = await holdRequests('plan', () => field.fill('{"burst":700}'))
    await page.keyboard.press('Control+Enter')
    showPlan()
    await row(/cart\/ ?mode/).click()
    await page.getByText('burst 400 → 700').waitFor()
    await expectStatus('1 key written', () => page.keyboard.press('Control+Enter'))
    expect(await value('/app/checkout/limits')).toBe('{"burst":700}')
  })

  test('shows writes of other clients without a reload', async () => {
    const { page, run, row } = web
    await run('put', '/app/cart/new', 'here')
    await row(/cart\/ ?new/)
      .getByText('here')
      .waitFor()
    const directory = page.getByRole('treeitem', { name: '/app' })
    await directory.getByText('5').waitFor()
    await run('del', '/app/cart/new')
    await row(/cart\/ ?new/).waitFor({ state: 'detached' })
    await directory.getByText('4').waitFor()
  })

  test('catches up after the browser was suspended or disconnected', async () => {
    const { page, uiServer, run, row, browserErrors } = web
    const target = { host: '127.0.0.1', port: Number(new URL(uiServer.origin).port) }
    await using proxy = await startCuttingProxy({ target })
    await page.goto(`http://127.0.0.1:${proxy.port}/#token=${uiServer.token}`)
    await row(/cart\/ ?mode/).waitFor()
    proxy.refuse()
    await run('put', '/app/cart/new', 'here')
    proxy.resume()
    await row(/cart\/ ?new/).waitFor()
    await page.goto('about:blank')
    browserErrors.length = 0
  })

  test('asks before it discards an edit or overwrites the change of another client', async () => {
    const { page, run, value, row } = web
    await row(/cart\/ ?mode/).click()
    await page.getByRole('button', { name: 'Edit' }).click()
    await page.getByRole('textbox', { name: 'Value' }).fill('mine')
    await page.keyboard.press('Escape')
    await page.getByRole('button', { name: 'Keep editing' }).click()
    await run('put', '/app/cart/mode', 'from elsewhere')
    await page.getByRole('region', { name: 'Their value' }).getByText('from elsewhere').waitFor()
    await page.getByRole('alert').getByText('Another client has changed this key').waitFor()
    await page.getByRole('button', { name: 'Overwrite' }).click()
    await page.getByRole('button', { name: 'Write 1 key' }).click()
    await expect.poll(() => value('/app/cart/mode')).toBe('mine')
  })

  test('restores deleted keys in three clicks, after a compaction', async () => {
    const { page, expectStatus } = web
    await using cluster = await startClusterWithLostKeys()
    await using ui = await startWebUiServer(
      ['--context', 'prod', 'ui', '/app/', '--write'],
      cluster.env,
    )
    await page.goto(ui.address)
    await page.getByRole('button', { name: /db\/host deleted/ }).waitFor()
    await page.getByRole('button', { name: 'Deleted', exact: true }).click()
    await page.getByRole('button', { name: 'Restore 2 selected…' }).click()
    await expectStatus('2 keys written', () =>
      page.getByRole('button', { name: 'Write 2 keys' }).click(),
    )
    expect(await cluster.contents()).toEqual(contentsAfterRestore)
    await page.getByRole('button', { name: 'Restore all 1…' }).waitFor()
    await page.goto('about:blank')
  })

  test('renders only the visible part of a long list and of a long value', async () => {
    const { page, uiServer, env, row, holdRequests, browserErrors } = web
    const requested: string[] = []
    page.on('request', (request) => requested.push(new URL(request.url()).pathname))
    const puts = Array.from({ length: 2500 }, (_, at) => `put long/${10_000 + at} ${at}`)
    for (let from = 0; from < puts.length; from += 125) {
      const some = `\n${puts.slice(from, from + 125).join('\n')}\n\n\n`
      expect((await tsctl.run(['txn'], env, some)).code).toBe(0)
    }
    const name = 'n'.repeat(10_000)
    const lines = Array.from({ length: 150_000 }, (_, at) => `line ${at % 10}`).join('\n')
    expect((await tsctl.run(['put', `long/${name}`], env, lines)).code).toBe(0)
    await page.goto(`${uiServer.origin}/#keys?in=long/`)
    await page.reload()
    await row(/10000/).waitFor()
    requested.length = 0
    // Pressing End before the rows have loaded still selects the last row.
    const release = await holdRequests('rows', () => page.keyboard.press('End'))
    release()
    await row(/nnnn/).and(page.locator('[aria-selected=true]')).waitFor()
    const list = page.locator('.rows')
    for (const [top, key] of [
      [20_000, '10840'],
      [44_000, '11840'],
    ] as const) {
      await list.evaluate((element, to) => element.scrollTo(0, to), top)
      await row(new RegExp(key)).waitFor()
      expect(await row(/./).count()).toBeLessThan(80)
    }
    // Only two pages of 1000 rows were missing; loaded pages are not requested again.
    expect(requested.filter((path) => path === '/ask/rows')).toHaveLength(2)
    await page.getByText('The first').waitFor()
    expect(await page.locator('.code > div').count()).toBeLessThanOrEqual(2000)
    // Another directory starts scrolled to the top, and a failed request for rows is retried.
    await page.goto(`${uiServer.origin}/#keys?in=long/1`)
    await row(/^0000/).waitFor()
    expect(await list.evaluate(({ scrollTop }) => scrollTop)).toBe(0)
    await page.clock.install()
    const failedResponse = page.waitForResponse('**/ask/rows')
    const errorResponse = {
      status: 502,
      contentType: 'application/json',
      body: '{"error":"no leader"}',
    }
    await page.route('**/ask/rows', (route) => route.fulfill(errorResponse), { times: 1 })
    await list.evaluate((element) => element.scrollTo(0, 44_000))
    await (await failedResponse).finished()
    expect(await row(/./).count()).toBe(0)
    await page.clock.runFor(3000)
    await row(/^1840/).waitFor()
    expect(browserErrors.splice(0)).toEqual([expect.stringContaining('502')])
    // A denied request is retried only when the user asks for it.
    await page.route('**/ask/rows', (route) => route.fulfill({ ...errorResponse, status: 409 }))
    await page.getByRole('button', { name: 'All keys' }).click()
    await page.getByRole('alert').getByText('no leader').waitFor()
    requested.length = 0
    await page.clock.runFor(10_000)
    expect(requested).not.toContain('/ask/rows')
    await page.unroute('**/ask/rows')
    await page.getByRole('button', { name: 'Try again' }).click()
    await row(/cart/).first().waitFor()
  })

  test('scrolls from the first to the last row of a directory with three million keys', async () => {
    const { page, uiServer, run, row } = web
    const count = 3_000_000
    const nameAt = (index: number): string => `tall/${String(index).padStart(7, '0')}`
    const indexOf = (key: string): number => Number(key.slice('tall/'.length))
    const revision = 1
    // The responses are faked, because writing this many keys would take minutes.
    let countRequests = 0
    await page.route('**/ask/counts', (route) => {
      countRequests++
      const { prefixes } = route.request().postDataJSON()
      return route.fulfill({ json: { counts: prefixes.map(() => count) } })
    })
    const rowAt = (index: number, at?: RowsParams['at']): Row => {
      const [value, was] = ['v', 'then'].map((text) => ({ text, isDescription: false }))
      const row = { key: nameAt(index), size: 1, revision, value }
      return at === undefined ? row : { ...row, oldValue: was }
    }
    await page.route('**/ask/rows', (route) => {
      const requested = route.request().postDataJSON() as RowsParams
      const { after, until, skip = 0, near } = requested
      const first = after === undefined ? 0 : indexOf(after) + 1
      const skipped = near === undefined ? skip : Math.max(0, indexOf(near) - first - 500)
      const from = first + skipped
      const end = until === undefined ? count : indexOf(until) + 1
      const rows = Array.from({ length: Math.min(1000, end - from) }, (_, at) =>
        rowAt(from + at, requested.at),
      )
      const hasMore = from + rows.length < end
      const before = skipped > 0 ? nameAt(from - 1) : after
      return route.fulfill({ json: { rows, hasMore, revision, skipped, after: before } })
    })
    await page.goto(`${uiServer.origin}/#keys?in=tall/`)
    await page.reload()
    await page.locator('.tail', { hasText: '3,000,000 keys' }).waitFor()
    const list = page.locator('.rows')
    /** Returns the indexes of the rows that are fully visible. */
    const visibleRowIndexes = (): Promise<number[]> =>
      list.evaluate((element) => {
        const [head, ...rows] = element.querySelectorAll('.heads, .row') as Iterable<DomElement>
        const [top, end] = [head?.getBoundingClientRect().bottom, element.getBoundingClientRect()]
        return rows.flatMap((row) => {
          const box = row.getBoundingClientRect()
          const isWhole = box.top >= (top ?? 0) - 0.5 && box.bottom <= end.bottom + 0.5
          return isWhole ? [Number(row.getAttribute('title')?.slice('tall/'.length))] : []
        })
      })
    const scrollTo = (part: number): Promise<void> =>
      list.evaluate((element, to) => element.scrollTo(0, element.scrollHeight * to), part)

    await scrollTo(1)
    await expect.poll(async () => (await visibleRowIndexes()).at(-1)).toBe(count - 1)
    // Without these attributes, a screen reader would count only the rendered rows.
    const last = list.getByRole('option').last()
    expect(await last.getAttribute('aria-posinset')).toBe(String(count))
    expect(await last.getAttribute('aria-setsize')).toBe(String(count))
    await scrollTo(0.5)
    await expect.poll(async () => Math.round(((await visibleRowIndexes())[0] ?? 0) / 1e5)).toBe(15)
    // The mouse wheel and the arrow keys still move row by row.
    const [middle = 0] = await visibleRowIndexes()
    await list.hover()
    await page.mouse.wheel(0, 10 * 24)
    await expect.poll(async () => (await visibleRowIndexes())[0]).toBe(middle + 10)
    await row(new RegExp(String(middle + 12))).click()
    for (const key of ['ArrowDown', 'PageDown', 'ArrowUp']) await page.keyboard.press(key)
    const rowsOfPage = (await visibleRowIndexes()).length - 1
    const selectedRow = page.locator('.row[aria-selected=true]')
    await row(new RegExp(String(middle + 12 + rowsOfPage)))
      .and(selectedRow)
      .waitFor()
    // The scroll position is restored after switching to another view and back.
    const selected = Number((await selectedRow.getAttribute('title'))?.slice('tall/'.length))
    for (const key of ['3', '1']) await page.keyboard.press(key)
    await expect.poll(visibleRowIndexes).toContain(selected)
    await page.keyboard.press('ArrowDown')
    await row(new RegExp(String(selected + 1)))
      .and(selectedRow)
      .waitFor()
    await page.keyboard.press('g')
    await expect.poll(async () => (await visibleRowIndexes())[0]).toBe(0)

    // Switching to another revision keeps the same keys in view.
    const { header } = JSON.parse(await run('get', 'nothing', '-w', 'json'))
    await scrollTo(0.5)
    await row(/1500000/).waitFor()
    await page.goto(`${uiServer.origin}/#keys?in=tall/&at=${header.revision}`)
    await row(/then/).first().waitFor()
    expect(Math.round(((await visibleRowIndexes())[0] ?? 0) / 1e5)).toBe(15)

    // The number of keys changed since a revision is unknown until all keys have been compared.
    await page.route('**/stream/changes', (route) => {
      const rows = Array.from({ length: 1000 }, (_, at) => ({ ...rowAt(at), mark: 'changed' }))
      const result = { rows, hasMore: true, revision, skipped: 0, scannedCount: 2000 }
      return route.fulfill({ body: `${JSON.stringify(result)}\n` })
    })
    await page.goto(`${uiServer.origin}/#keys?in=tall/&at=${header.revision}&only=1`)
    const tail = page.locator('.tail')
    await tail.getByText('1,000 keys loaded').waitFor()
    countRequests = 0
    const isReadAgain = page.waitForResponse('**/stream/changes')
    await run('put', 'tall/new', 'v')
    await isReadAgain
    expect(countRequests).toBe(0)
    await page.getByRole('button', { name: 'Back to now' }).click()
    await tail.getByText('3,000,000 keys').waitFor()
  })

  test('shows the latest change even if the revision before it is compacted', async () => {
    const { page, run, row } = web
    const { header } = JSON.parse(await run('get', 'nothing', '-w', 'json'))
    await run('compact', String(header.revision))
    await row(/cart\/ ?limits/).click()
    await page.getByText('1 change', { exact: true }).waitFor()
    const isSame = page.getByText('unchanged')
    await page.keyboard.press('D')
    await isSame.waitFor()
    await page.keyboard.press('D')
    await isSame.waitFor({ state: 'detached' })
    await page.keyboard.press('h')
    await isSame.waitFor()
  })

  test('has space for the ten-digit revisions of a restored Kubernetes cluster', async () => {
    const { page, row } = web
    await row(/checkout\/ ?limits/).click()
    await page.locator('.change .number').first().waitFor()
    const cutCells =
      await page.evaluate(`['.change .number', '.row > :last-child'].filter((name) => {
      const cell = document.querySelector(name)
      cell.textContent = name.startsWith('.row') ? 'rev 1000000412' : '1000000412'
      return cell.scrollWidth > cell.clientWidth
    })`)
    expect(cutCells).toEqual([])
  })

  test('keeps long keys apart and the breadcrumbs whole at a width of 960 pixels', async () => {
    const { page, uiServer, run } = web
    await page.setViewportSize({ width: 960, height: 600 })
    const start = `/app/checkout/${'same-'.repeat(14)}`
    for (const end of ['first', 'second']) await run('put', start + end, '1')
    await page.goto(`${uiServer.origin}/#keys?in=/app/checkout/`)
    await page.getByRole('heading', { name: '/app/checkout/' }).waitFor()
    for (const cells of ['.row .key', '.recent .name']) {
      await page.locator(cells, { hasText: /….*first$/ }).waitFor()
      await page.locator(cells, { hasText: /….*second$/ }).waitFor()
    }
    const clipped = `[...document.querySelectorAll('.crumbs, .crumb, .base, .recent .name')]
      .filter((cell) => cell.scrollWidth > cell.clientWidth).map((cell) => cell.textContent)`
    expect(await page.evaluate(clipped)).toEqual([])
  })

  test.each([
    ['light', 1280],
    ['dark', 400],
  ] as const)(
    'has no accessibility violations in the %s theme at a width of %i pixels',
    async (colorScheme, width) => {
      const { page, row } = web
      await page.emulateMedia({ colorScheme })
      await page.setViewportSize({ width, height: 800 })
      await row(/checkout\/ ?limits/).click()
      await page.getByRole('heading', { name: 'History' }).waitFor()
      for (const view of ['Keys', 'Space', 'Cluster', 'Access']) {
        await page.getByRole('button', { name: view, exact: true }).click()
        await page.locator('main').waitFor()
        // The page blocks third-party scripts, so axe is injected through the browser driver.
        const { violations } = (await page.evaluate(
          `(() => { ${axe.source}; return axe.run() })()`,
        )) as axe.AxeResults
        expect(
          violations.map(({ id, nodes }) => [id, nodes.map(({ html }) => html)]),
          view,
        ).toEqual([])
      }
    },
  )
})
