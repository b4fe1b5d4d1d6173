// This module takes the screenshots of `tsctl top` and of the web UI's cluster view for
// pictures.ts. They show a real cluster with one slow disk under load, so their figures vary. It
// needs etcd, tmux and strace.
import '../../test/support/s3/aws-isolation.mjs'
import { execFileSync } from 'node:child_process'
import { mkdtemp, rm } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import path from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import type { Browser } from 'playwright-core'
import { startClusterWithSlowMember } from '../../test/support/disks/slow-disk.js'
import { programArgv } from '../../test/support/programs/program.js'
import { waitForLeader, withMember } from '../../test/support/servers/cluster.js'
import { startWebUiServer } from '../../test/support/servers/web-ui-server.js'
import { knownWriters, startLoad } from '../../test/support/workloads/known-load.js'

/** Long enough for the charts to have a shape. */
const observationMs = 20_000

export async function takeMonitoringPictures(browser: Browser, folder: string): Promise<void> {
  await using cluster = await startClusterWithSlowMember('etcd')
  const env = { ETCDCTL_ENDPOINTS: cluster.endpoints.join() }
  await withMember(await waitForLeader(cluster.members), async (connection) => {
    await using _load = startLoad(connection, Object.values(knownWriters))
    await using webUi = await startWebUiServer(['ui'], env)
    const page = await browser.newPage({ viewport: { width: 1200, height: 980 } })
    await page.goto(webUi.address)
    await page.getByRole('button', { name: 'Cluster' }).click()
    const screen = await captureTop(env)
    await page.screenshot({ path: path.join(folder, 'ui-cluster.png') })
    await page.goto('about:blank')
    await page.setContent(`<pre style="${terminalStyle}">${toHtml(screen)}</pre>`)
    await page.locator('pre').screenshot({ path: path.join(folder, 'top.png') })
    await page.close()
  })
}

/** Returns the screen of an 80 × 24 terminal, with its escape sequences for colors. */
async function captureTop(env: Readonly<Record<string, string>>): Promise<string> {
  const home = await mkdtemp(path.join(tmpdir(), 'pictures-'))
  const tmux = (...args: string[]): string =>
    execFileSync('tmux', ['-S', path.join(home, 'tmux'), '-f', '/dev/null', ...args], {
      env: { PATH: process.env.PATH, LANG: 'C.UTF-8', HOME: home, ...env },
    }).toString()
  tmux('new-session', '-d', '-x', '80', '-y', '24', ...programArgv(), 'top')
  try {
    await sleep(observationMs)
    return tmux('capture-pane', '-p', '-e').trimEnd()
  } finally {
    tmux('kill-server')
    await rm(home, { recursive: true })
  }
}

const terminalStyle =
  'width: 80ch; padding: 14px; font: 16px/1.3 DejaVu Sans Mono, monospace; ' +
  'color: #d8dee6; background: #14181d'

/** The styles of the SGR codes that tsctl uses. Every other code resets the style. */
const sgrStyles: Readonly<Record<string, string>> = {
  1: 'font-weight: bold',
  2: 'color: #8b949e',
  7: 'color: #14181d; background: #d8dee6',
  31: 'color: #ff8a80',
  32: 'color: #7ee787',
  33: 'color: #e3b341',
  36: 'color: #56d4dd',
}

function toHtml(screen: string): string {
  const [first = '', ...parts] = screen
    .replaceAll('&', '&amp;')
    .replaceAll('<', '&lt;')
    .split('\x1b[')
  let style = ''
  const spans = parts.map((part) => {
    const codes = part.slice(0, part.indexOf('m'))
    // Code 49 resets only the background, which tsctl does not set.
    for (const code of codes.split(';')) if (code !== '49') style = sgrStyles[code] ?? ''
    return `<span style="${style}">${part.slice(codes.length + 1)}</span>`
  })
  return first + spans.join('')
}
