// These tests check in a real browser that the page writes, restores and copies exactly what the
// user has asked for, also during an outage.
import fc from 'fast-check'
import type { Browser, Page, Route as PageRoute } from 'playwright-core'
import { afterAll, beforeAll, beforeEach, expect, onTestFinished, test } from 'vitest'
import { formatRoute, type Route } from '../../../../src/cli/ui/web/route.js'
import { tsctl } from '../../../support/cli/tools.js'
import { gate } from '../../../support/grpc/harness.js'
import {
  describeWithBrowser,
  newRoutablePage,
  startBrowser,
} from '../../../support/programs/browser.js'
import { repetitions } from '../../../support/runner/repetitions.js'
import { type EditedCluster, shortTimeouts, startEditedCluster } from '../edited-cluster.js'

describeWithBrowser('changing keys in the web UI', () => {
  let cluster: EditedCluster
  let browser: Browser
  let page: Page
  beforeAll(async () => {
    cluster = await startEditedCluster()
    browser = await startBrowser()
    page = await newRoutablePage(browser, { permissions: ['clipboard-read', 'clipboard-write'] })
  })
  afterAll(async () => {
    await browser?.close()
    await cluster?.[Symbol.asyncDispose]()
  })
  beforeEach(async () => {
    // A revision can be compacted only once.
    await cluster.put('/reset', '')
    await cluster.clear()
    await cluster.run('compact', String(cluster.revision()))
  })

  async function open(route: Partial<Route>, { ui } = cluster): Promise<void> {
    await page.goto('about:blank')
    await page.goto(ui.address)
    await page.getByRole('searchbox').waitFor()
    await page.goto(`${ui.origin}/${formatRoute({ view: 'keys', in: '', ...route })}`)
  }
  const button = (name: string | RegExp) => page.getByRole('button', { name, exact: true })
  const field = () => page.getByRole('textbox', { name: 'Value' })
  async function confirm(name: string): Promise<void> {
    await button(new RegExp(`^${name}`)).click()
    await button('Cancel').waitFor({ state: 'detached' })
  }

  test('an edit stores the typed bytes, and keeps all others', async () => {
    const keys = ['/app', '/app/', '/app//dbl/a', '/app/dbl/a']
    const edits = fc.record({
      key: fc.constantFrom(...keys),
      stored: fc.oneof(
        fc.constantFrom('{ "a": 1, "b": [1, 2] }', '{"a":1}\n', ' [1,\t2] \r\n'),
        fc.string({
          unit: fc.constantFrom('a', 'é', ' ', '\t', '\n', '\r\n', 'b\r'),
          minLength: 1,
        }),
      ),
      position: fc.nat(),
      typed: fc.constantFrom('7', ' ', '\t ', '😀', 'Backspace'),
    })
    const property = fc.asyncProperty(edits, async ({ key, stored, position, typed }) => {
      for (const each of keys) await cluster.put(each, stored)
      await open({ key })
      await button('Edit').click()
      // A text area counts every line ending as one character.
      const characters = stored.match(/\r\n|./gs) ?? []
      expect(await field().inputValue()).toBe(stored.replace(/\r\n?/g, '\n'))
      const isDeletion = typed === 'Backspace'
      const caret = isDeletion ? characters.length : position % (characters.length + 1)
      await field().evaluate((element, at) => element.setSelectionRange(at, at), caret)
      await (isDeletion ? page.keyboard.press(typed) : page.keyboard.insertText(typed))
      await confirm('Write 1 key')
      const edited = isDeletion ? characters.slice(0, -1) : characters.toSpliced(caret, 0, typed)
      const untouched = Object.fromEntries(keys.map((each) => [each, stored]))
      expect(await cluster.contents()).toEqual({ ...untouched, [key]: edited.join('') })
    })
    await fc.assert(property, { numRuns: repetitions({ always: 10, all: 200 }) })
  })

  test('indents JSON only on request, and then stores it as shown', async () => {
    await cluster.put('/k', '{"a":1}')
    await open({ key: '/k' })
    await button('Edit').click()
    await button('Indent JSON').click()
    await confirm('Write 1 key')
    expect(await cluster.contents()).toEqual({ '/k': '{\n  "a": 1\n}' })
  })

  async function chooseOverwrite(): Promise<void> {
    await cluster.put('/k', 'old')
    await open({ key: '/k' })
    await button('Edit').click()
    await field().fill('mine')
    await cluster.put('/k', 'first')
    await button('Overwrite').click()
  }

  test('Overwrite also covers the changes that follow it', async () => {
    await chooseOverwrite()
    await cluster.put('/k', 'second')
    await page.getByText('second → mine').waitFor()
    expect(await button('Overwrite').count()).toBe(0)
    const changeAgain = (route: PageRoute) =>
      cluster.put('/k', 'third').then(() => route.continue())
    await page.route('**/ask/write', changeAgain, { times: 1 })
    await confirm('Write 1 key')
    expect(await cluster.contents()).toEqual({ '/k': 'mine' })
  })

  test('Overwrite does not cover a key that was deleted and created again', async () => {
    await chooseOverwrite()
    await cluster.delete('/k')
    await button('Recreate').waitFor()
    await cluster.put('/k', 'new owner')
    await button('Overwrite').waitFor()
    expect(await button(/^Write 1 key/).count()).toBe(0)
  })

  test('the failure of an overwrite does not stay above the preview of Recreate', async () => {
    await chooseOverwrite()
    const deleteFirst = (route: PageRoute) => cluster.delete('/k').then(() => route.continue())
    await page.route('**/ask/write', deleteFirst, { times: 1 })
    const hasFailed = page.getByText('Writing failed').waitFor()
    await button(/^Write 1 key/).click()
    await hasFailed
    await button('Recreate').click()
    await button(/^Write 1 key/).waitFor()
    expect(await page.locator('.doing').textContent()).not.toContain('Writing failed')
  })

  test('a search highlights its match, also after a letter that folds to two', async () => {
    await cluster.put('/k', 'Große Straße')
    await open({ find: 'stra' })
    expect(await page.locator('.row mark').textContent()).toBe('Stra')
  })

  test('a restore includes added and leased keys only if their boxes are checked', async () => {
    const lease = await cluster.grantLease()
    await cluster.put('/app/a', 'old')
    await cluster.run('put', '/app/leased', 'old', '--lease', lease)
    const at = String(cluster.revision())
    for (const key of ['/app/a', '/app/added']) await cluster.put(key, 'new')
    await cluster.run('put', '/app/leased', 'new', '--lease', lease)
    await open({ in: '/app/', at })
    await button('Restore…').click()
    await button(/^Write 1 key/).waitFor()
    await page.getByRole('list', { name: 'The added keys' }).getByText('/app/added').waitFor()
    await page.getByRole('checkbox', { name: /Delete 1 key added/ }).check()
    await page.getByRole('checkbox', { name: /Include 1 key with a lease/ }).check()
    await page.locator('footer', { hasText: '--leases keep --prune --force' }).waitFor()
    await confirm('Write 3 keys')
    expect(await cluster.contents()).toEqual({ '/app/a': 'old', '/app/leased': 'old (leased)' })
  })

  test('Then and now follows a change of its key', async () => {
    await cluster.put('/k', 'old')
    const at = String(cluster.revision())
    await cluster.put('/other', '')
    await open({ key: '/k', at })
    const value = page.getByRole('region', { name: 'The value' })
    await value.getByText('unchanged').waitFor()
    await cluster.put('/k', 'new')
    await value.getByText('new').waitFor()
  })

  test('an open preview of a restore follows the timeline', async () => {
    for (const value of ['first', 'second', 'third']) await cluster.put('/k', value)
    const second = cluster.revision() - 1
    await open({ at: String(second) })
    await button('Restore…').click()
    await page.getByRole('heading', { name: `to revision ${second}` }).waitFor()
    await page.keyboard.press('[')
    await page.getByRole('heading', { name: `to revision ${second - 1}` }).waitFor()
    await confirm('Write 1 key')
    expect(await cluster.contents()).toEqual({ '/k': 'first' })
  })

  test('the timeline starts at the last compaction', async () => {
    for (const value of ['first', 'second', 'third']) await cluster.put('/k', value)
    await open({})
    await page.getByRole('slider').waitFor()
    const oldest = cluster.revision() - 1
    await cluster.run('compact', String(oldest))
    await page.locator(`.scale[aria-valuemin="${oldest}"]`).waitFor()
  })

  test('u undoes a restore, as the page advises', async () => {
    await cluster.put('/k', 'old')
    const at = String(cluster.revision())
    await cluster.put('/k', 'new')
    await open({ at })
    await button('Restore…').click()
    await Promise.all([page.getByText('Press u to undo').waitFor(), confirm('Write 1 key')])
    await page.keyboard.press('u')
    await confirm('Write 1 key')
    expect(await cluster.contents()).toEqual({ '/k': 'new' })
  })

  test('History restores a leased key on request', async () => {
    const lease = await cluster.grantLease()
    for (const value of ['old', 'new']) await cluster.run('put', '/k', value, '--lease', lease)
    await open({ key: '/k' })
    await page.getByRole('listbox', { name: 'Changes' }).getByText('old', { exact: true }).click()
    await button('Restore…').click()
    await page.getByRole('checkbox', { name: /Include 1 key with a lease/ }).check()
    await confirm('Write 1 key')
    expect(await cluster.contents()).toEqual({ '/k': 'old (leased)' })
  })

  test('History restores an earlier value of a deleted key', async () => {
    for (const value of ['good', 'bad']) await cluster.put('/k', value)
    await cluster.delete('/k')
    await open({ key: '/k' })
    await page.getByRole('listbox', { name: 'Changes' }).getByText('good', { exact: true }).click()
    await page.getByTitle('Restore the value of the selected revision').click()
    await confirm('Write 1 key')
    expect(await cluster.contents()).toEqual({ '/k': 'good' })
  })

  test('Compare says where it cuts a long diff', async () => {
    await cluster.put('/k', 'old')
    await cluster.put('/k', 'line\n'.repeat(2100))
    await open({ key: '/k', from: String(cluster.revision() - 1) })
    await page.getByText('The first 2,000 of 2,101 lines').waitFor()
  })

  test('an edit that is discarded while it is written has an unknown outcome', async () => {
    await cluster.put('/k', 'old')
    await open({ key: '/k' })
    await button('Edit').click()
    await field().fill('new')
    let release = (): void => undefined
    const isReleased = new Promise<void>((resolve) => (release = resolve))
    await page.route('**/ask/write', (route) => isReleased.then(() => route.continue()), {
      times: 1,
    })
    await button(/^Write 1 key/).click()
    await button('Cancel').click()
    await page.getByRole('alert').getByText('its outcome is unknown').waitFor()
    await button('Discard').click()
    await page.getByRole('status').getByText('its outcome is unknown').waitFor()
    // The outcome must not close the next editor.
    await button('New key').click()
    const isReported = page.getByRole('status').getByText('1 key written').waitFor()
    release()
    await isReported
    expect(await field().isVisible()).toBe(true)
  })

  test('the unconfirmed outcome of a closed editor does not mark the next preview', async () => {
    await cluster.put('/k', 'old')
    await open({ key: '/k' })
    await button('Edit').click()
    await field().fill('new')
    const sent = gate<PageRoute>()
    await page.route('**/ask/write', sent.open, { times: 1 })
    await button(/^Write 1 key/).click()
    await button('Cancel').click()
    await button('Discard').click()
    const hasFailed = page.getByRole('status').getByText('Writing failed').waitFor()
    await (await sent.opened).abort()
    await hasFailed
    await button('Delete…').click()
    await button(/^Delete 1 key/).waitFor()
    expect(await page.locator('.facts').textContent()).toBe('1 to delete. Nothing is written yet.')
  })

  test("History reloads after the user's own write, without a live update", async () => {
    await cluster.put('/k', 'old')
    await page.route('**/stream/live', () => undefined)
    onTestFinished(() => page.unroute('**/stream/live'))
    await open({ key: '/k' })
    const changes = page.getByRole('listbox', { name: 'Changes' })
    // The timeline causes a reload of its own when it arrives.
    await page.getByRole('slider').waitFor()
    await changes.getByText('old', { exact: true }).waitFor()
    await button('Edit').click()
    await field().fill('new')
    await confirm('Write 1 key')
    await changes.getByText('old → new').waitFor()
  })

  test('restores everything deleted since the chosen row', async () => {
    for (const name of ['first', 'second', 'third']) await cluster.loseKeys(`/app/${name}`, 1)
    await open({ in: '/app/', showsDeleted: true })
    await page.getByRole('list', { name: 'Deleted keys' }).getByTitle('/app/second0').click()
    await button(/^Restore 2 since revision/).click()
    await confirm('Write 2 keys')
    expect(Object.keys(await cluster.contents())).toEqual(['/app/second0', '/app/third0'])
  })

  test('a later deletion does not move the selection of deleted keys', async () => {
    await cluster.loseKeys('/app/shown', 1)
    await open({ in: '/app/', showsDeleted: true })
    await page.getByRole('checkbox', { name: 'Select /app/shown0', checked: true }).waitFor()
    await cluster.loseKeys('/app/later', 1)
    await page.getByRole('checkbox', { name: 'Select /app/later0' }).waitFor()
    await button('Restore 1 selected…').click()
    await confirm('Write 1 key')
    expect(await cluster.contents()).toEqual({ '/app/shown0': 'v' })
  })

  test('opens a deleted directory by its path, and restores its only, leased key', async () => {
    await cluster.put('/a/k', 'v')
    await cluster.run('put', '/gone/k', 'v', '--lease', await cluster.grantLease())
    await cluster.delete('/gone/k')
    await open({ in: '/a/' })
    for (const path of ['/a/k', '/gone/']) {
      await page.keyboard.press('/')
      await page.keyboard.type(`${path}\n`)
      await page.getByRole('heading', { name: path === '/a/k' ? path : 'No keys here' }).waitFor()
    }
    await page.keyboard.press('x')
    await button('Restore all…').click()
    await page.getByRole('checkbox', { name: /Include 1 key with a lease/ }).check()
    await confirm('Write 1 key')
    expect(await cluster.contents()).toEqual({ '/a/k': 'v', '/gone/k': 'v (leased)' })
  })

  test('Last changes says that it omits a deleted key that had a lease', async () => {
    await cluster.run('put', '/app/k', 'v', '--lease', await cluster.grantLease())
    await cluster.delete('/app/k')
    await open({ in: '/app/' })
    await page.getByText('1 deleted key that had a lease is not listed').waitFor()
  })

  test('u undoes a write whose response was lost', async () => {
    await using failing = await startEditedCluster(shortTimeouts)
    await failing.put('/k', 'old')
    await open({ key: '/k' }, failing)
    await button('Delete…').click()
    await button(/^Delete 1 key/).waitFor()
    let commitCount = 0
    failing.server.server.service.store.onChange(
      () => ++commitCount === 1 && failing.proxy.refuse(),
    )
    await button(/^Delete 1 key/).click()
    await page.getByRole('alert').getByText('Writing failed').waitFor()
    failing.proxy.resume()
    await page.keyboard.press('Escape')
    await page.keyboard.press('u')
    await confirm('Write 1 key')
    expect(await failing.contents()).toEqual({ '/k': 'old' })
    await page.goto('about:blank')
  })

  test('copies text exactly, and offers no copy of a binary value', async () => {
    await cluster.put('/text', 'a\r\nb')
    await open({ key: '/text' })
    // Without this API, the page uses its fallback.
    await page.evaluate('navigator.clipboard.writeText = undefined')
    await button('Copy').click()
    await page.getByText('Copied the value').waitFor()
    expect(await page.evaluate('navigator.clipboard.readText()')).toBe('a\r\nb')
    await tsctl.run(['put', '/binary'], cluster.env, Buffer.of(0, 255))
    await open({ key: '/binary' })
    await button('Compare').waitFor()
    expect(await button('Copy').count()).toBe(0)
  })

  test('does not show the previous value while that of the selected key is loading', async () => {
    await cluster.put('/a', 'value of a')
    await cluster.put('/b', 'value of b')
    await open({ key: '/a' })
    const value = page.getByRole('region', { name: 'The value' })
    await value.getByText('value of a').waitFor()
    await page.route('**/ask/value', () => undefined, { times: 1 })
    await page.getByRole('option', { name: /value of b/ }).click()
    await page.getByRole('heading', { name: '/b' }).waitFor()
    expect(await value.textContent()).toBe('')
  })

  test('keeps the text if Write fails during an outage, and writes it afterward', async () => {
    await using failing = await startEditedCluster(shortTimeouts)
    await failing.put('/k', 'old')
    await open({ key: '/k' }, failing)
    await button('Edit').click()
    await field().fill('new')
    await button(/^Write 1 key/).waitFor()
    failing.proxy.refuse()
    await button(/^Write 1 key/).click()
    await page.getByRole('alert').getByText('Writing failed').waitFor()
    failing.proxy.resume()
    await confirm('Write 1 key')
    expect(await failing.contents()).toEqual({ '/k': 'new' })
    await page.goto('about:blank')
  })
})
