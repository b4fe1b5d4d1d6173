// This module declares the tests of the built library, for the checkout and for the tarball.
import { expect, test } from 'vitest'

/**
 * The source of each entry point. The vitest entry point is left out because it cannot be loaded
 * with `require()`.
 */
const sources = {
  tsctl: () => import('../../src/sdk/index.js'),
  'tsctl/client': () => import('../../src/sdk/client/client.js'),
  'tsctl/server': () => import('../../src/sdk/test-server/library.js'),
  'tsctl/jest': () => import('../../src/sdk/test-server/jest.js'),
  'tsctl/node-test': () => import('../../src/sdk/test-server/node-test.js'),
}

/** `evaluate` runs a script on Node where `tsctl` resolves, and returns its standard output. */
export function defineLibraryTests(evaluate: (script: string) => Promise<string>): void {
  test('import and require() export the names of the source, and entry points share one client and server', async () => {
    const ids = JSON.stringify(Object.keys(sources))
    const all = `for (const id of ${ids}) all[id] = Object.keys(await load(id))`
    const text = `const inside = async (load) => {
        const all = {}
        ${all}
        const { Etcd, startServer } = await load('tsctl')
        const doors = [(await load('tsctl/client')).Etcd, (await load('tsctl/server')).startServer]
        all.isOne = Etcd === doors[0] && startServer === doors[1]
        return all
      }
      const both = [inside((id) => import(id)), inside(require)]
      Promise.all(both).then((all) => console.log(JSON.stringify(all)))`
    const [imported, required] = JSON.parse(await evaluate(text))
    for (const [id, load] of Object.entries(sources)) {
      const exported = Object.keys(await load())
      expect(imported[id], `import of ${id}`).toEqual(expect.arrayContaining(exported))
      expect(required[id], `require() of ${id}`).toEqual(expect.arrayContaining(exported))
    }
    expect([imported.isOne, required.isOne]).toEqual([true, true])
  })

  test('errors show their class name and unminified function names', async () => {
    const text = `const { connect, snapshotStatus } = require('tsctl')
      snapshotStatus('package.json').catch(console.log).then(async () => {
        const { kv } = await connect({ endpoints: ['127.0.0.1:1'] })
        await kv.range({ key: Buffer.from('a') }, { deadlineMs: 100 }).catch(console.log)
      })`
    const output = await evaluate(text)
    expect(output).toMatch(/^(SnapshotError|CorruptionError): /m)
    expect(output).toMatch(/^ContextError: context deadline exceeded/m)
    // A function that the build had minified would have a name of one or two letters.
    expect(output).not.toMatch(/^ +at (async )?\w{1,2} \(.*tsctl/m)
  })
}
