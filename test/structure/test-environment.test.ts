// Checks what the tutorial and the tests inherit from the user's environment.
import { expect, onTestFinished, test, vi } from 'vitest'
import { isolatedEnvironment } from '../support/runner/isolated-environment.mjs'
import { testSettings } from '../support/runner/test-environment.js'
import { handwrittenFiles } from './source-files.js'

test("the user's settings, contexts, proxies and colors are left out", () => {
  onTestFinished(() => void vi.unstubAllEnvs())
  const clusters = ['TSCTL_CONTEXT', 'ETCDCTL_USER', 'ETCD_DATA_DIR', 'XDG_CONFIG_HOME', 'HOME']
  for (const name of [...clusters, 'https_proxy', 'FORCE_COLOR', 'SEED']) vi.stubEnv(name, 'mine')
  const env = isolatedEnvironment({ home: '/empty', inherit: ['SEED'] })
  expect(Object.keys(env).filter((name) => env[name] === 'mine')).toEqual(['SEED'])
  expect(Object.values(env)).toContain(process.env.PATH)
})

test('every variable that a test reads is inherited, or set during the run', () => {
  const provided = /^(PATH|HOME|TMPDIR|TZ|SystemRoot|TEST_TIER|TSCTL_SERVER_URL|(AWS|ETCDCTL)_\w+)$/
  const names = handwrittenFiles
    .filter(({ name }) => name.startsWith('test/'))
    .flatMap(({ text }) => text.match(/(?<=process\.env\.)\w+/g) ?? [])
  expect(names).toContain('SEED')
  expect(names.filter((name) => !provided.test(name) && !testSettings.includes(name))).toEqual([])
})
