// This script regenerates the manual's screenshots in headless Chromium (`npx tsx
// scripts/generate/pictures.ts`, after a build). Those of the keys in `tsctl ui` show deterministic
// sample data that is defined here.
import '../../test/support/s3/aws-isolation.mjs'
import { mkdir, mkdtemp, rm } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import path from 'node:path'
import { Etcd } from '../../src/sdk/client/client.js'
import { startSyntheticBackup } from '../../test/support/backups/synthetic-backup.js'
import { tsctl } from '../../test/support/cli/tools.js'
import { startBrowser } from '../../test/support/programs/browser.js'
import { startEmbedded } from '../../test/support/servers/embedded.js'
import { startWebUiServer } from '../../test/support/servers/web-ui-server.js'
import { takeMonitoringPictures } from './monitoring-pictures.js'

const folder = path.join(import.meta.dirname, '../../docs/pictures')

const services = ['accounts', 'billing', 'cart', 'catalog', 'checkout', 'delivery', 'search']

const settings = (service: string): Readonly<Record<string, string>> => ({
  'cache/size': '256Mi',
  'cache/ttl': '30s',
  'db/host': `pg-${service}.db.internal`,
  'db/pool/max': '32',
  'db/pool/min': '4',
  'http/timeout': '5s',
  'log/format': 'json',
  'log/level': 'info',
  limits: limits({ perSecond: 800, burst: 400 }, '1Gi'),
  mode: 'live',
  owner: 'team-shop',
})

const limits = (requests: object, memory: string): string =>
  JSON.stringify({ requests, cpu: 2, memory })

const logLevels = ['debug', 'info', 'warn']

/** The sample changes over the course of a day, with their times in minutes after midnight. */
const changes: readonly (readonly [minute: number, key: string, value: string | undefined])[] = [
  ...Array.from({ length: 90 }, (_, index): [number, string, string] => {
    const service = services[(index * 5) % services.length]
    const isPool = index % 3 === 0
    const value = isPool ? String(16 + 8 * (index % 7)) : (logLevels[index % 3] ?? '')
    const name = isPool ? 'db/pool/max' : 'log/level'
    return [-600 + index * 16, `/app/${service}/${name}`, value]
  }),
  [-245, '/app/checkout/limits', limits({ perSecond: 200, burst: 400 }, '1Gi')],
  [-16, '/app/checkout/limits', limits({ perSecond: 400, burst: 400 }, '1Gi')],
  [478, '/app/checkout/limits', limits({ perSecond: 800, burst: 400 }, '2Gi')],
  [520, '/app/checkout/owner', undefined],
  [700, '/app/checkout/limits', limits({ perSecond: 800, burst: 1200 }, '2Gi')],
  [782, '/app/checkout/mode', 'canary'],
]

async function writeSampleKeys(etcd: Etcd): Promise<void> {
  for (const service of services) {
    for (const [name, value] of Object.entries(settings(service))) {
      await etcd.put(`/app/${service}/${name}`, value)
    }
  }
  for (let page = 1; page <= 40; page++) {
    await etcd.put(`/cache/pages/${page}`, 'x'.repeat(80 * page))
  }
}

/** All screenshots use the same fixed time. */
const midnight = Date.parse('2026-12-23T00:00:00Z')
const now = midnight + 865 * 60_000

const home = await mkdtemp(path.join(tmpdir(), 'pictures-'))
await using server = await startEmbedded({ storage: 'memory' })
const etcd = new Etcd(`http://${server.endpoint}`)
await writeSampleKeys(etcd)
const baseRevision = (await etcd.entry('/cache/pages/40'))?.modRevision ?? 0
const env = { XDG_CONFIG_HOME: home, ETCDCTL_ENDPOINTS: server.endpoint }
const run = async (...args: string[]): Promise<void> => {
  const { code, lastError } = await tsctl.run(args, env)
  if (code !== 0) throw new Error(lastError)
}
// Compact, so that the timeline does not start at the first key, as in a cluster that has run for
// years.
await run('compact', String(baseRevision))
const backup = await startSyntheticBackup(home, server.endpoint)
const sortedChanges = changes.toSorted(([a], [b]) => a - b)
for (const [, key, value] of sortedChanges) {
  if (value === undefined) await etcd.delete(key)
  else await etcd.put(key, value)
}
await etcd.close()
await backup.follow(
  (revision) => midnight + (sortedChanges[revision - baseRevision - 1]?.[0] ?? -620) * 60_000,
)
await run('context', 'set', 'prod', '--backup', home)
const midnightRevision = String(
  baseRevision + sortedChanges.filter(([minute]) => minute <= 0).length,
)

await using webUi = await startWebUiServer(['--context', 'prod', 'ui', '--write'], env)
await mkdir(folder, { recursive: true })
const browser = await startBrowser()
const directoryParam = 'in=/app/checkout/'
const pictures = [
  ['ui-value', 'light', `#keys?${directoryParam}&key=/app/checkout/limits`, '.change'],
  [
    'ui-past',
    'dark',
    `#keys?${directoryParam}&key=/app/checkout/limits&at=${midnightRevision}`,
    '.marks .changed >> nth=3',
  ],
  ['ui-space', 'light', '#space', '.area'],
] as const
for (const [name, colorScheme, fragment, readySelector] of pictures) {
  const viewport = { width: 1200, height: 640 }
  const page = await browser.newPage({ viewport, colorScheme, timezoneId: 'UTC' })
  await page.clock.setFixedTime(now)
  // The sample backup ends at `now`, so by the server's real clock it would count as stopped.
  await page.route('**/ask/backup', (route) => route.fulfill({ json: { summary: '' } }))
  await page.goto(webUi.address)
  // The tab keeps the token from the first URL.
  await page.goto(`${webUi.origin}/${fragment}`)
  await page.reload()
  await page.locator(readySelector).first().waitFor()
  await page.locator('.scale text').first().waitFor()
  await page.getByText('…', { exact: true }).first().waitFor({ state: 'detached' })
  await page.screenshot({ path: path.join(folder, `${name}.png`) })
  await page.close()
}
await takeMonitoringPictures(browser, folder)
await browser.close()
await rm(home, { recursive: true })
