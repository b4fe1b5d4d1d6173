// These tests check what both UIs get for a user who may read only some keys.
import { describe, expect, onTestFinished, test } from 'vitest'
import { startEmbedded } from '../../../../support/servers/embedded.js'
import { describeWithEtcd, startRealEtcd } from '../../../../support/servers/real-etcd.js'
import { startWebUiServer } from '../../../../support/servers/web-ui-server.js'
import { setUpRestrictedUser, subscribe } from '../../live-fixture.js'

function restrictedUserSuite(start: () => Promise<{ endpoint: string } & AsyncDisposable>): void {
  async function startUi(args: readonly string[], grants: readonly string[]) {
    const server = await start()
    onTestFinished(async () => server[Symbol.asyncDispose]())
    const { asRoot, userEnv } = await setUpRestrictedUser(server.endpoint, grants)
    const ui = await startWebUiServer(['ui', ...args], userEnv)
    onTestFinished(() => ui[Symbol.asyncDispose]())
    return { ui, asRoot }
  }

  test('starts on the readable paths, whose changes and history are all available', async () => {
    const grants = ['/app/ --prefix', '/db/ --prefix', '/empty/ --prefix', '/flag', 'svc- --prefix']
    const { ui, asRoot } = await startUi([], grants)
    for (const key of ['/flag', 'svc-a/x', 'svc-a/y', 'svc-b']) await asRoot(`put ${key} 1`)
    const { prefix, readablePaths, rows } = await ui.call('start', { includeRows: true })
    expect(readablePaths).toEqual(['/app/', '/db/', '/empty/', 'svc-a/', '/flag', 'svc-b'])
    expect([prefix, rows?.rows.map(({ key }) => key)]).toEqual(['/app/', ['/app/mode']])
    const live = subscribe(ui)
    await live.waitFor(({ outage }) => outage === undefined)
    for (const key of ['/db/host', '/flag', '/app/mode']) {
      await asRoot(`put ${key} new`)
      await live.waitFor(({ rows: changed }) => changed?.some((row) => row.key === key))
      expect((await ui.call('value', { key, at: undefined }))?.stored).toBe('new')
    }
    const { newest } = await ui.call('timeline', {})
    const step = { prefix: '/db/', at: undefined, step: -1 } as const
    expect((await ui.call('adjacentChange', step)).revision).toBe(newest - 2)
    expect((await ui.call('deleted', { prefix: '/db/', isRecent: true })).rows).toEqual([])
    expect(await ui.call('locate', { path: '/secret', at: undefined })).toBeUndefined()
    expect((await ui.call('cluster', {})).state).toBe('good')
  })

  test('follows a prefix that is granted later', async () => {
    const { ui, asRoot } = await startUi(['/app'], ['/app/ --prefix'])
    expect((await ui.call('start', {})).prefix).toBe('/app/')
    const live = subscribe(ui)
    await live.waitFor(({ outage }) => outage === undefined)
    await asRoot('role grant-permission reader read /db/ --prefix')
    await ui.call('rows', { prefix: '/db/', after: undefined, at: undefined })
    await live.waitFor(({ rows }) => rows === undefined)
    await asRoot('put /db/host new')
    await live.waitFor(({ rows, outage }) => rows?.[0]?.key === '/db/host' && !outage)
    expect((await ui.call('start', {})).readablePaths).toEqual(['/app/', '/db/'])
  })

  test('does not take a single key for the directory of that name', async () => {
    const { ui, asRoot } = await startUi([], ['/a/ --prefix=false', '/db/ --prefix'])
    await asRoot('put /a/ 1')
    expect((await ui.call('start', {})).prefix).toBe('/db/')
  })

  test('is told to name a prefix if no readable one is known', async () => {
    const { ui } = await startUi([], [])
    await expect(ui.call('start', {})).rejects.toThrow('with a readable prefix')
  })

  test('is not restricted while authentication is off', async () => {
    const { ui, asRoot } = await startUi([], ['/app/ --prefix'])
    await asRoot('auth disable')
    expect((await ui.call('start', {})).readablePaths).toBeUndefined()
  })
}

describe('a restricted user of the bundled server', () =>
  restrictedUserSuite(() => startEmbedded({ storage: 'memory' })))
describeWithEtcd('a restricted user of etcd', () => restrictedUserSuite(startRealEtcd))
