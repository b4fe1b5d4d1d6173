// These tests download a package with a real npm, from a mirror that only an npmrc file names.
import { execFile, execFileSync } from 'node:child_process'
import { createHash } from 'node:crypto'
import { once } from 'node:events'
import fs from 'node:fs'
import { createServer } from 'node:http'
import path from 'node:path'
import { promisify } from 'node:util'
import { expect, onTestFinished, test } from 'vitest'
import { testDir } from '../support/disks/test-dirs.js'

const moduleUrl = new URL('../../packaging/download-package.mjs', import.meta.url)
const integrityOf = (bytes) => `sha512-${createHash('sha512').update(bytes).digest('base64')}`

/** Downloads a package for another platform, with the mirror's address in the file `npmrc`. */
async function download({ npmrc, integrity = undefined }) {
  const dir = testDir()
  const write = (name, text) => {
    fs.mkdirSync(path.dirname(path.join(dir, name)), { recursive: true })
    fs.writeFileSync(path.join(dir, name), text)
  }
  const manifest = { name: '@tools/runtime', version: '1.0.0', os: ['aix'] }
  write('package/package.json', JSON.stringify(manifest))
  write('package/bin/runtime', 'the program')
  const tarball = execFileSync('tar', ['-cz', 'package'], { cwd: dir })
  const mirror = createServer(({ url, headers }, response) => {
    const dist = {
      tarball: `http://${headers.host}/runtime.tgz`,
      integrity: integrity ?? integrityOf(tarball),
    }
    const index = { name: manifest.name, versions: { '1.0.0': { ...manifest, dist } } }
    response.end(url.endsWith('.tgz') ? tarball : JSON.stringify(index))
  })
  await once(mirror.listen(0, '127.0.0.1'), 'listening')
  onTestFinished(() => void mirror.close())
  write('project/package.json', '{}')
  write(npmrc, `@tools:registry=http://127.0.0.1:${mirror.address().port}/`)

  const folder = path.join(dir, 'project/.cache/runtime')
  const options = JSON.stringify({ folder, projectDir: path.join(dir, 'project') })
  const script = `import { downloadPackage } from ${JSON.stringify(moduleUrl)}
    downloadPackage('@tools/runtime@1.0.0', ${options})`
  const env = {
    PATH: process.env.PATH,
    HOME: path.join(dir, 'home'),
    PREFIX: path.join(dir, 'global'),
    // If npm ignores the file, it fails at this closed port and contacts no real registry.
    npm_config_registry: 'http://127.0.0.1:1/',
    npm_config_fetch_retries: '0',
    npm_config_update_notifier: 'false',
  }
  const args = ['--input-type=module', '--eval', script]
  const { stderr } = await promisify(execFile)(process.execPath, args, { env }).catch((it) => it)
  return { folder, stderr }
}

test.each(['project/.npmrc', 'home/.npmrc', 'global/etc/npmrc'])('%s applies', async (npmrc) => {
  const { folder, stderr } = await download({ npmrc })
  expect(stderr).toBe('')
  expect(fs.readFileSync(path.join(folder, 'bin/runtime'), 'utf8')).toBe('the program')
  expect(fs.readdirSync(path.dirname(folder))).toEqual(['runtime'])
})

test('a package with a wrong checksum leaves no folder', async () => {
  const integrity = integrityOf('another package')
  const { folder, stderr } = await download({ npmrc: 'project/.npmrc', integrity })
  expect(stderr).toContain('EINTEGRITY')
  expect(fs.readdirSync(path.dirname(folder))).toEqual([])
})
