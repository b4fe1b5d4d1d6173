// Tests the URL with which `tsctl ui` starts the browser, and which other users can therefore see.
import type { Browser, Page } from 'playwright-core'
import { afterAll, beforeAll, expect, test } from 'vitest'
import {
  needsLinuxShell,
  type Runtime,
  runtimes,
  startScript,
} from '../../../conformance/runtimes/runtimes.js'
import { describeWithBrowser, newPage, startBrowser } from '../../../support/programs/browser.js'
import { withMember } from '../../../support/servers/cluster.js'
import { type EmbeddedServer, startEmbedded } from '../../../support/servers/embedded.js'

/** Runs `ui` on a terminal, with an xdg-open that prints its argument. */
const script = `mkfifo ~/opened
  printf '#!/bin/sh\\necho "opened $1 end" >~/opened' >~/bin/xdg-open
  chmod +x ~/bin/xdg-open
  cat ~/opened &
  script -qfc 'tsctl ui' /dev/null`

describeWithBrowser('the argument of the browser', () => {
  let server: EmbeddedServer
  let browser: Browser
  beforeAll(async () => {
    server = await startEmbedded({ storage: 'memory' })
    await withMember(server, ({ kv }) => kv.put({ key: Buffer.from('private-key') }))
    browser = await startBrowser()
  })
  afterAll(async () => {
    await browser?.close()
    await server?.[Symbol.asyncDispose]()
  })

  async function startUi(runtime: Runtime) {
    const env = { ETCDCTL_ENDPOINTS: server.endpoint, DISPLAY: 'none' }
    const { output, waitForOutput } = startScript(runtime, script, env)
    await waitForOutput(' end\n')
    await waitForOutput('Ctrl-C')
    const [, argument = ''] = /opened (\S+) end/.exec(output.stdout) ?? []
    const [printed = ''] = /(?<!opened )http:\S+#token=[\w-]+/.exec(output.stdout) ?? []
    return { argument, printed }
  }

  const keyRow = (page: Page) => page.getByRole('option', { name: /private-key/ })

  /** Waits until the page has either listed the key or been refused. */
  async function showsKey(page: Page): Promise<boolean> {
    await keyRow(page).or(page.getByText('open the URL that `tsctl ui` printed')).waitFor()
    return keyRow(page).isVisible()
  }

  test.each(runtimes)('works only once on %s', needsLinuxShell, async (runtime) => {
    const { argument, printed } = await startUi(runtime)
    await using first = await newPage(browser)
    await first.goto(argument)
    expect(await showsKey(first)).toBe(true)
    await first.reload()
    expect(await showsKey(first)).toBe(true)

    await using second = await newPage(browser)
    await second.goto(argument)
    expect(await showsKey(second)).toBe(false)
    // The user follows the advice in the same tab, which changes only the fragment.
    await second.evaluate(`location.href = '${printed}'`)
    await keyRow(second).waitFor()

    await using third = await newPage(browser)
    await third.goto(printed)
    expect(await showsKey(third)).toBe(true)
  })

  test.each(runtimes)('has a code that is no token on %s', needsLinuxShell, async (runtime) => {
    const { origin, hash } = new URL((await startUi(runtime)).argument)
    const code = hash.replace(/^#\w+=/, '')
    async function post(path: string, secret: string): Promise<number> {
      const headers = { 'x-tsctl-token': secret }
      return (await fetch(origin + path, { method: 'POST', headers })).status
    }
    expect(await post('/ask/start', code)).toBe(401)
    expect(await post('/token', 'x'.repeat(code.length))).toBe(401)
    const statuses = await Promise.all([post('/token', code), post('/token', code)])
    expect(statuses.toSorted()).toEqual([200, 401])
    expect(await post('/token', '')).toBe(401)
  })
})
