// These tests check that the access files of released versions still mean the same users and roles.
import { existsSync, readFileSync } from 'node:fs'
import path from 'node:path'
import { expect, test } from 'vitest'
import { parse } from 'yaml'
import { tsctl } from '../support/cli/tools.js'
import { startEmbedded } from '../support/servers/embedded.js'
import { releases } from './releases.js'

const withAccessFiles = releases.filter(({ folder }) => existsSync(path.join(folder, 'access')))

test.each(withAccessFiles)('the access files of $name', async ({ folder }) => {
  const file = (name: string) => path.join(folder, 'access', name)
  const read = (name: string) => parse(readFileSync(file(name), 'utf8'))
  await using server = await startEmbedded({ storage: 'memory' })
  const env = {
    ETCDCTL_ENDPOINTS: server.endpoint,
    ETCDCTL_USER: 'root',
    ETCDCTL_PASSWORD: 'secret',
  }

  expect(await tsctl.run(['auth', 'import', file('access.yaml')], env)).toMatchObject({ code: 0 })
  for (const [line, stdout] of Object.entries(read('outputs.json'))) {
    expect(await tsctl.run(line.split(' '), env), line).toMatchObject({ code: 0, stdout })
  }
  const shop = { ...env, ETCDCTL_USER: 'shop', ETCDCTL_PASSWORD: 'from-a-file' }
  expect(await tsctl.run(['put', '/shop/a', '1'], shop)).toMatchObject({ stdout: 'OK\n' })

  expect(parse((await tsctl.run(['auth', 'export'], env)).stdout)).toEqual(read('exported.yaml'))
  const driftCheck = ['import', file('exported.yaml'), '--prune', '--dry-run', '--exit-code']
  expect(await tsctl.run(['auth', ...driftCheck], env)).toMatchObject({ code: 0 })
})
