// Runs the commands that load a package or a built-in module with `import()` in the built program,
// where the bundler and not Node resolves these imports. TSCTL_BINARY selects the single
// executable.
import { execFile } from 'node:child_process'
import { once } from 'node:events'
import { writeFileSync } from 'node:fs'
import { createServer } from 'node:http'
import type { AddressInfo } from 'node:net'
import path from 'node:path'
import { describe, expect, onTestFinished, test } from 'vitest'
import { Etcd } from '../../src/sdk/client/client.js'
import { deflatedFrame, frame, sized } from '../data/kubernetes/compressed.js'
import { suiteDir } from '../support/disks/test-dirs.js'
import { programArgv } from '../support/programs/program.js'
import { suiteResource } from '../support/runner/suite-resource.js'
import { suiteServer } from '../support/servers/suite-server.js'
import { encryptValue } from '../support/values/kubernetes-encryption.js'

/** Returns standard output followed by standard error. */
function runBuilt(endpoint: string, args: string[], env: Record<string, string> = {}) {
  const [program = '', ...programArgs] = programArgv()
  const options = { env: { PATH: process.env.PATH, ...env } }
  return new Promise<string>((resolve) => {
    const allArgs = [...programArgs, '--endpoints', endpoint, ...args]
    execFile(program, allArgs, options, (_error, stdout, stderr) => resolve(stdout + stderr))
  })
}

describe('the built program', () => {
  const folder = suiteDir()
  const server = suiteServer()
  const etcd = suiteResource(() => new Etcd(server.endpoint))

  test('diagnoses an endpoint that speaks only HTTP/1.1', async () => {
    const web = createServer((_request, response) => response.end()).listen(0, '127.0.0.1')
    onTestFinished(() => void web.close())
    await once(web, 'listening')
    const endpoint = `127.0.0.1:${(web.address() as AddressInfo).port}`
    const output = await runBuilt(endpoint, ['doctor'])
    expect(output).toContain(`${endpoint} speaks HTTP/1.1: it is not etcd`)
  })

  test('edits a YAML value, and prints the difference in color', async () => {
    await etcd.put('edited', 'replicas: 1\nname: shop\n')
    const env = { EDITOR: 'sed -i.old s/1/2/', HOME: folder }
    expect(await runBuilt(server.endpoint, ['edit', 'edited'], env)).toContain('1 written')
    const history = await runBuilt(server.endpoint, [
      'history',
      'edited',
      '--diff',
      '--color=always',
    ])
    expect(history).toContain('\x1b[32m+replicas: 2')
  })

  test('inflates a compressed object, but not beyond its declared size', async () => {
    const object = Buffer.from('{"kind":"Widget"}')
    await etcd.put('compressed/1', deflatedFrame(object))
    await etcd.put('compressed/2', frame(1, sized(5, object)))
    const output = await runBuilt(server.endpoint, ['get', 'compressed/', '--prefix', '--decode'])
    expect(output).toMatch(/"kind": "Widget".*does not inflate to the declared 5 bytes/s)
  })

  test('decrypts a value with the keys of an encryption configuration', async () => {
    const key = { provider: 'aesgcm', name: 'one', secret: Buffer.alloc(32, 7) } as const
    const plain = Buffer.from('the password')
    await etcd.put('secret', encryptValue(key, { key: Buffer.from('secret'), plain }))
    const keys = [{ name: key.name, secret: key.secret.toString('base64') }]
    const resources = [{ resources: ['secrets'], providers: [{ aesgcm: { keys } }] }]
    const file = path.join(folder, 'encryption.yaml')
    writeFileSync(file, JSON.stringify({ kind: 'EncryptionConfiguration', resources }))
    const args = ['get', 'secret', '--decode', '--encryption-provider-config', file]
    expect(await runBuilt(server.endpoint, args)).toContain('the password')
  })
})
