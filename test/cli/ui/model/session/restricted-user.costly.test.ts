// These tests check what both UIs get for a user who may read only some keys.
import { describe, expect, onTestFinished, test } from 'vitest'
import { startEmbedded } from '../../../../support/servers/embedded.js'
import { describeWithEtcd, startRealEtcd } from '../../../../support/servers/real-etcd.js'
import { startWebUiServer } from '../../../../support/servers/web-ui-server.js'
import { readStream, setUpRestrictedUser, subscribe } from '../../live-fixture.js'

function restrictedUserSuite(start: () => Promise<{ endpoint: string } & AsyncDisposable>): void {
  /** The UI reads its first keys at once, and gets any change after `setup` only from its watch. */
  async function startUi(args: readonly string[], grants: readonly string[], setup: string[] = []) {
    const server = await start()
    onTestFinished(async () => server[Symbol.asyncDispose]())
    const { userEnv, ...root } = await setUpRestrictedUser(server.endpoint, grants)
    for (const line of setup) await root.asRoot(line)
    const ui = await startWebUiServer(['ui', ...args], userEnv)
    onTestFinished(() => ui[Symbol.asyncDispose]())
    return { ui, ...root }
  }

  test('starts on the readable paths, whose changes and history are all available', async () => {
    const grants = ['/app/ --prefix', '/db/ --prefix', '/empty/ --prefix', '/flag', 'svc- --prefix']
    const { ui, asRoot } = await startUi([], grants)
    for (const key of ['/flag', 'svc-a/x', 'svc-a/y', 'svc-b']) await asRoot(`put ${key} 1`)
    const { prefix, readablePaths, rows } = await ui.call('start', { includeRows: true })
    expect(readablePaths).toEqual([
      ...['/app/', '/db/', '/empty/', 'svc-'].map((path) => ({ path, isDirectory: true })),
      { path: '/flag', isDirectory: false },
    ])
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
    const { readablePaths } = await ui.call('start', {})
    expect(readablePaths?.map(({ path }) => path)).toEqual(['/app/', '/db/'])
  })

  test('ends the watch of a revoked prefix after a denial, and follows the others', async () => {
    const { ui, asRoot } = await startUi([], ['/app/ --prefix', '/db/ --prefix'])
    await ui.call('start', { includeRows: true })
    const live = subscribe(ui)
    await live.waitFor(({ outage }) => outage === undefined)
    await asRoot('role revoke-permission reader /app/ --prefix')
    await expect(ui.call('counts', { prefixes: ['/app/'], at: undefined })).rejects.toThrow()
    await live.waitFor(({ rows }) => rows === undefined)
    // A change before the new watch has started would arrive as another reload, without its key.
    await live.waitFor(({ outage }) => outage === undefined)
    await asRoot('put /app/mode secret')
    await asRoot('put /db/host new')
    const keys: string[] = []
    await live.waitFor(({ rows = [] }) => {
      keys.push(...rows.map(({ key }) => key))
      return keys.includes('/db/host')
    })
    expect(keys).toEqual(['/db/host'])
  })

  test.each([[[]], [['svc-']]])(
    'uses a granted prefix without a final slash: ui %j',
    async (args) => {
      const puts = ['svc-a/x', 'svc-b', 'svc-gone'].map((key) => `put ${key} needle`)
      const { ui } = await startUi(args, ['svc- --prefix'], [...puts, 'del svc-gone'])
      const { prefix, rows } = await ui.call('start', { includeRows: true })
      expect([prefix, rows?.rows.map(({ key }) => key)]).toEqual(['svc-', ['svc-a/x', 'svc-b']])
      const now = { prefix, at: undefined }
      const { names } = await ui.call('names', { ...now, after: undefined })
      expect(names.map(({ path }) => path)).toEqual(['svc-a/', 'svc-b'])
      expect((await ui.call('levels', now)).names).toEqual(['svc-a/'])
      expect((await ui.call('space', now)).total.keyCount).toBe(2)
      const found: string[] = []
      for await (const batch of readStream(ui, 'find', { ...now, text: 'needle' }))
        found.push(...batch.rows.map(({ key }) => key))
      expect(found).toEqual(['svc-a/x', 'svc-b', 'svc-gone'])
      const key = 'svc-b'
      expect(await ui.call('locate', { path: key, at: undefined })).toEqual({ prefix, key })
    },
  )

  test('a grant of /app opens /app/, and offers the other keys too', async () => {
    const { ui } = await startUi(['/app'], ['/app --prefix'], ['put /apple 1'])
    const { prefix, readablePaths } = await ui.call('start', {})
    expect([prefix, readablePaths?.map(({ path }) => path)]).toEqual(['/app/', ['/app/', '/app']])
  })

  test('reports a changed password as a rejected login', async () => {
    const { ui, changePassword } = await startUi([], ['/app/ --prefix'])
    await ui.call('start', {})
    const live = subscribe(ui)
    await live.waitFor(({ outage }) => outage === undefined)
    await changePassword()
    await expect(ui.call('counts', { prefixes: ['/app/'], at: undefined })).rejects.toThrow()
    await live.waitFor(({ outage }) => outage?.cause === 'loginRejected')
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
