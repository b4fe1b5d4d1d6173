// These tests check in a real browser that the web UI (`tsctl ui`) follows its source or says that
// it does not, and that it leaves a way forward.
import path from 'node:path'
import type { Browser } from 'playwright-core'
import { afterAll, beforeAll, expect, onTestFinished, test } from 'vitest'
import { startCluster } from '../../../../src/sdk/test-server/cluster.js'
import { liveRun } from '../../../support/cli/live-run.js'
import { testDir } from '../../../support/disks/test-dirs.js'
import { serverTlsFiles, tlsFixture } from '../../../support/network/tls-fixture.js'
import { describeWithBrowser, newPage, startBrowser } from '../../../support/programs/browser.js'
import { startEmbedded } from '../../../support/servers/embedded.js'
import { startWebUiServer } from '../../../support/servers/web-ui-server.js'
import { commandRunner, setUpRestrictedUser, writeKeys } from '../live-fixture.js'

describeWithBrowser('the web UI', () => {
  let browser: Browser

  beforeAll(async () => {
    browser = await startBrowser()
  })
  afterAll(() => browser?.close())

  async function startServer() {
    const server = await startEmbedded({ storage: 'memory' })
    onTestFinished(() => server[Symbol.asyncDispose]())
    const env = { ETCDCTL_ENDPOINTS: server.endpoint }
    return { endpoint: server.endpoint, env, run: commandRunner(env) }
  }

  async function openUi(args: readonly string[], env: Record<string, string>) {
    const ui = await startWebUiServer(['ui', ...args], env)
    const page = await newPage(browser, { viewport: { width: 1280, height: 800 } })
    onTestFinished(async () => {
      await page.close()
      await ui[Symbol.asyncDispose]()
    })
    await page.goto(ui.address)
    const status = page.getByRole('region', { name: 'Updates' })
    return {
      ui,
      page,
      waitForStatus: (text: RegExp) => status.filter({ hasText: text }).waitFor(),
      row: (name: RegExp) => page.getByRole('option', { name }),
    }
  }

  test('says in every view that it is not live after tsctl ui has ended', async () => {
    const { env } = await startServer()
    const { ui, page, waitForStatus } = await openUi([], env)
    await waitForStatus(/^ live$/)
    await page.getByText('members healthy').waitFor()
    await ui[Symbol.asyncDispose]()
    for (const name of ['Keys', 'Space', 'Cluster', 'Access']) {
      await page.getByRole('navigation', { name: 'Views' }).getByRole('button', { name }).click()
      await waitForStatus(/disconnected, as of \d\d:\d\d/)
      expect(await page.getByText('start it again and open').isVisible()).toBe(true)
      expect(await page.getByText('members healthy').count()).toBe(0)
    }
  })

  test('a search gains and loses matches as the keys change', async () => {
    const { env, run } = await startServer()
    await run('put /app/a needle')
    const { page, row, waitForStatus } = await openUi(['/app/'], env)
    await waitForStatus(/^ live$/)
    await page.getByRole('searchbox').fill('needle')
    await page.getByText('1 key found').waitFor()
    await run('put /app/a other')
    await run('put /app/zz needle')
    await row(/zz/).waitFor()
    await row(/other/).waitFor({ state: 'detached' })
    expect(await row(/./).count()).toBe(1)
  })

  test('a user who may read one key sees it, and learns why its prefix is not listed', async () => {
    const { endpoint } = await startServer()
    const { userEnv } = await setUpRestrictedUser(endpoint, ['/db/host'])
    const { page } = await openUi([], userEnv)
    await page.getByRole('heading', { name: 'This user may not list /db/' }).waitFor()
    await page.getByRole('region', { name: 'The value' }).getByText('old').waitFor()
    expect(await page.getByText('Loading failed').count()).toBe(0)
  })

  test('is not live without a quorum, still shows the keys, and recovers', async () => {
    await using cluster = await startCluster()
    const env = { ETCDCTL_ENDPOINTS: cluster.endpoints.join(',') }
    const run = commandRunner(env)
    await run('put /app/mode old')
    const { page, waitForStatus, row } = await openUi([], env)
    await waitForStatus(/^ live$/)
    const lost = cluster.members.slice(1)
    for (const member of lost) await member.kill()
    await waitForStatus(/no quorum, as of/)
    expect(await page.getByText('3 of 3 members').count()).toBe(0)
    await page.reload()
    await row(/mode old/).waitFor()
    await waitForStatus(/no quorum, as of/)
    await Promise.all(lost.map((member) => member.start()))
    await waitForStatus(/^ live$/)
    await run('put /app/mode new')
    await row(/mode new/).waitFor()
  })

  test('follows single changes in Last changes and in the tree of a large directory', async () => {
    const { endpoint, env, run } = await startServer()
    await writeKeys(endpoint, '/app/old/', 1100)
    const { page } = await openUi(['/app/'], env)
    const directory = (name: RegExp) => page.getByRole('treeitem', { name })
    await directory(/old 1,100/).waitFor()
    for (const name of ['first', 'second']) {
      await run(`put /app/${name}/key v`)
      await page.locator('.recent', { hasText: `${name}/key` }).waitFor()
      await directory(new RegExp(`${name} 1$`)).waitFor()
    }
    await run('del /app/first/key')
    await directory(/first/).waitFor({ state: 'detached' })
  })

  test('starts a restricted user on the readable prefixes, and follows each of them', async () => {
    const { endpoint } = await startServer()
    const grants = ['/app/ --prefix', '/db/ --prefix']
    const { asRoot, userEnv } = await setUpRestrictedUser(endpoint, grants)
    const { page, waitForStatus, row } = await openUi([], userEnv)
    await row(/mode on/).waitFor()
    await page.getByRole('treeitem', { name: '/db/' }).click()
    await row(/host old/).waitFor()
    await waitForStatus(/^ live$/)
    await asRoot('put /db/host new')
    await row(/host new/).waitFor()
  })

  test('withdraws the values after a role is revoked, and shows them when it is back', async () => {
    const { endpoint } = await startServer()
    const { asRoot, userEnv } = await setUpRestrictedUser(endpoint, ['/app/ --prefix'])
    const { page, waitForStatus, row } = await openUi([], userEnv)
    await row(/mode on/).waitFor()
    await waitForStatus(/^ live$/)
    await asRoot('user revoke-role eva reader')
    await asRoot('put /app/mode off')
    await waitForStatus(/watch denied/)
    await page.getByRole('region', { name: 'Keys' }).getByText('Loading failed').waitFor()
    expect(await row(/mode/).count()).toBe(0)
    await asRoot('user grant-role eva reader')
    await row(/mode off/).waitFor()
  })

  test('logs in with TLS and a client certificate, and edits a key', async () => {
    const { ca, cert, key } = serverTlsFiles
    const tls = { certFile: cert, keyFile: key, trustedCaFile: ca, clientCertAuth: true }
    const config = { listenClientUrls: ['https://127.0.0.1:0'], ...tls }
    const server = await startEmbedded({ storage: 'memory', config })
    onTestFinished(() => server[Symbol.asyncDispose]())
    const env = {
      ETCDCTL_ENDPOINTS: `https://127.0.0.1:${server.port}`,
      ETCDCTL_CACERT: ca,
      ETCDCTL_CERT: tlsFixture('client.crt'),
      ETCDCTL_KEY: tlsFixture('client.key'),
    }
    // The common name of the certificate is root.
    const run = commandRunner(env)
    for (const line of [
      'put /k old',
      'user add root:r',
      'user grant-role root root',
      'auth enable',
    ])
      await run(line)
    const { page, waitForStatus, row } = await openUi(['/k', '--write'], env)
    await waitForStatus(/^ live$/)
    await page.getByText('1 of 1 members healthy').waitFor()
    await page.getByRole('button', { name: 'Edit' }).click()
    await page.getByRole('textbox', { name: 'Value' }).fill('new')
    await page.getByRole('button', { name: /^Write 1 key/ }).click()
    await row(/k new/).waitFor()
    expect(await run('get /k --print-value-only')).toBe('new\n')
  })

  test('Ctrl+Enter names the guard that blocks a write', async () => {
    const { endpoint, run } = await startServer()
    await run('put /orders/1 v')
    const home = testDir()
    const contexts = { XDG_CONFIG_HOME: home, XDG_STATE_HOME: home }
    await commandRunner(contexts)(`context set prod --endpoints ${endpoint} --protect /orders/`)
    const { page } = await openUi(['/orders/1', '--write', '--context', 'prod'], contexts)
    await page.getByRole('button', { name: 'Delete…' }).click()
    const reason = (await page.getByRole('alert').textContent())?.trim()
    const isShown = page.getByRole('status').getByText(`Not written: ${reason}`).waitFor()
    await Promise.all([isShown, page.keyboard.press('Control+Enter')])
  })

  test('Space keeps its measured copy until the page is reloaded', async () => {
    await using server = await startEmbedded()
    const { page } = await openUi([], { ETCDCTL_ENDPOINTS: server.endpoint })
    const button = (name: string) => page.getByRole('button', { name })
    const views = page.getByRole('navigation', { name: 'Views' })
    await views.getByText('Space').click()
    await button('Measure old revisions').click()
    await button('Show current sizes').waitFor()
    for (const name of ['Keys', 'Space']) await views.getByText(name).click()
    await button('Show current sizes').waitFor()
    await page.reload()
    await page.getByText(/as of revision/).waitFor()
    expect(await button('Show current sizes').count()).toBe(0)
  })

  test('says where to type the password while the command prompts for it', async () => {
    const { env } = await startServer()
    const ui = liveRun(['ui', '--no-open', '--user', 'eva'], env)
    const page = await newPage(browser)
    onTestFinished(async () => {
      await page.close()
      ui.interrupt()
      await ui.code
    })
    await ui.waitForOutput(/#token=\S+/)
    await page.goto(ui.stdout().split('\n')[0] ?? '')
    await page.getByText('type it in the terminal').waitFor()
    ui.type('e\n')
    await page.getByRole('searchbox').waitFor()
  })

  test('does not call a cluster unresponsive that rejects the password', async () => {
    const { endpoint } = await startServer()
    const { userEnv } = await setUpRestrictedUser(endpoint, [])
    const { page } = await openUi([], { ...userEnv, ETCDCTL_USER: 'eva:wrong' })
    await page.getByText('password').first().waitFor()
    expect(await page.locator('h1').textContent()).toBe('The cluster cannot be opened')
  })

  test('steps through overwritten changes with [ and ], however fast they are pressed', async () => {
    const { env, run } = await startServer()
    // These writes have the revisions 2 to 7.
    for (const value of [1, 2, 3])
      for (const key of ['/app/k', '/other']) await run(`put ${key} ${value}`)
    const { page } = await openUi(['/app/'], env)
    const slider = (revision: number) => page.locator(`.scale[aria-valuenow="${revision}"]`)
    await slider(7).waitFor()
    for (const [keys, revision] of [
      ['[', 6],
      ['[', 4],
      ['[', 2],
      [']]', 6],
      [']', 7],
    ] as const) {
      await page.keyboard.type(keys)
      await slider(revision).waitFor()
    }
  })

  test('opens a typed path, and searches for the text if there is no such path', async () => {
    const { env, run } = await startServer()
    await run('put /app/cart/url http://shop/v1/cart')
    const { page, row } = await openUi([], env)
    const enter = async (text: string): Promise<void> => {
      await page.getByRole('searchbox').fill(text)
      await page.keyboard.press('Enter')
    }
    await enter('/app')
    await page.waitForURL('**/#keys?in=/app/')
    for (const text of ['/v1/cart', '/app/ca']) {
      await enter(text)
      await page.waitForURL(({ hash }) => hash.endsWith(`find=${text}`))
      await page.getByText(/1 key found, \d+ searched$/).waitFor()
      await row(/url/).waitFor()
    }
  })

  test('offers neither the views of a cluster nor --write for a snapshot', async () => {
    const { run } = await startServer()
    await run('put /app/mode on')
    const file = path.join(testDir(), 'backup.db')
    await run(`snapshot save ${file}`)
    const { ui, page, waitForStatus, row } = await openUi(['--from', file], {})
    await waitForStatus(/as of revision 2/)
    for (const [key, message] of [
      ['3', 'Only a running cluster has the Cluster view'],
      ['e', 'Backups and files are read-only'],
    ] as const) {
      const isShown = page.getByRole('status').getByText(message).waitFor()
      await Promise.all([isShown, page.keyboard.press(key)])
    }
    await page.goto(`${ui.origin}/#access`)
    await page.reload()
    await row(/mode on/).waitFor()
  })
})
