// These tests run the web UI (`tsctl ui`) in a real browser. They cover the main user task and the
// safety of the page. page-tasks.costly.test.ts covers the other tasks.
import { describe, expect, test } from 'vitest'
import { put } from '../../../data/backup/random-writes.js'
import { connected } from '../../../support/clients/connecting.js'
import { describeWithBrowser } from '../../../support/programs/browser.js'
import { useWebPage } from './page-fixture.js'

describeWithBrowser('the web UI', () => {
  const web = useWebPage({ isPageShared: true })

  describe('a change made since midnight', () => {
    web.useChangeSinceMidnight()

    test('is found by its value, compared and reverted, and the revert is undone', async () => {
      const { page, value, row, expectStatus } = web
      await page.getByRole('searchbox').fill('1200')
      await row(/checkout\/ ?limits/).click()
      await page.getByText('burst 400 → 1200').first().click()
      await page.locator('.code .deleted', { hasText: '400' }).waitFor()
      const valuePanel = page.getByRole('region', { name: 'The value' })
      expect(await valuePanel.locator('.added').textContent()).toContain('1200')

      await page.getByRole('searchbox').fill('')
      await page.getByTitle('Go to a revision or time (@)').click()
      await page.getByRole('button', { name: /^Midnight/ }).click()
      await page.getByText(': 1 changed').waitFor()
      await row(/cart/).first().waitFor({ state: 'detached' })
      await row(/checkout\/ ?limits/).waitFor()
      await page.getByRole('button', { name: 'Restore…' }).first().click()
      await expectStatus('1 key written', () =>
        page.getByRole('button', { name: 'Write 1 key' }).click(),
      )
      expect(await value('/app/checkout/limits')).toBe('{"burst":400}')

      await page.getByRole('button', { name: 'Back to now' }).click()
      await page.getByTitle('Changes made here').click()
      await page.getByRole('button', { name: 'Undo…' }).click()
      await page.getByRole('button', { name: 'Write 1 key' }).click()
      await expect.poll(() => value('/app/checkout/limits')).toBe('{"burst":1200}')
    })
  })

  test('keeps search results up to date', async () => {
    const { page, run, row } = web
    await page.getByRole('searchbox').fill('cart/mode')
    await page.getByText(/1 key found, \d+ searched$/).waitFor()
    await run('put', '/app/cart/mode', 'test')
    await row(/mode.*test/).waitFor()
    await run('del', '/app/cart/mode')
    await row(/mode.*test.*deleted/).waitFor()
    await run('put', '/app/cart/mode', 'back')
    await row(/mode.*back/).waitFor()
    // A live update does not list the keys of so large a deletion.
    const connection = await connected(web.env.ETCDCTL_ENDPOINTS ?? '')
    for (let batch = 0; batch < 5; batch++) {
      const success = Array.from({ length: 101 }, (_, index) => put(`/app/${batch}-${index}`, ''))
      await connection.kv.txn({ success })
    }
    await connection.close()
    await run('del', '/app/', '--prefix')
    await row(/mode.*back.*deleted/).waitFor()
  })

  test('shows the remaining TTL of a key, and keeps it up to date', async () => {
    const { page, run, row } = web
    await run('put', '/app/session', 'v', '--ttl', '6000s')
    await page.getByRole('searchbox').fill('session')
    await row(/session/).click()
    await page.getByText(/TTL 5(?!999)\d{3}s/).waitFor()
  })

  test('compares the matches of a search at a past revision with now', async () => {
    const { page, run, row } = web
    const { revision } = JSON.parse(await run('get', 'nothing', '-w', 'json')).header
    await run('put', '/app/cart/mode', 'test')
    await page.goto(`${web.uiServer.origin}/#keys?find=mode&at=${revision}`)
    await page.getByText(': 1 changed among the matches').waitFor()
    await row(/cart.*live.*test/).waitFor()
    await row(/checkout.*live.*unchanged/).waitFor()
    expect(await page.locator('.bar.past').locator('button, input').count()).toBe(0)
    await run('del', '/app/checkout/mode')
    await page.getByText(': 2 changed among the matches').waitFor()
  })

  test('renders markup in keys and values as text', async () => {
    const { page, run, row } = web
    const markup = '<img src=x onerror="document.title=1"><script>document.title=1</script>'
    await run('put', `/app/${markup}`, markup)
    await row(/onerror/).click()
    await page.getByRole('region', { name: 'The value' }).getByText('<img src=x').waitFor()
    expect(await page.locator('img, script:not([src])').count()).toBe(0)
    expect(await page.title()).toContain('<script>')
  })

  test('removes the token from the URL and still works after a reload', async () => {
    const { page } = web
    expect(page.url()).not.toContain('token')
    await page.reload()
    await page.getByRole('option').first().waitFor()
  })
})
