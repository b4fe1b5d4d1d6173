// These tests check that a negative size limit means the default, as in etcdctl.
import { expect, test } from 'vitest'
import { run } from '../../../support/cli/run.js'
import { suiteServer } from '../../../support/servers/suite-server.js'

const server = suiteServer()

test.each<[string[], Record<string, string>]>([
  [['--max-recv-bytes=-1'], {}],
  [['--max-request-bytes=-1'], {}],
  [[], { ETCDCTL_MAX_RECV_BYTES: '-5', ETCDCTL_MAX_REQUEST_BYTES: '-2' }],
])('a write and a plan succeed with %j %j', async (flags, env) => {
  const withFlags = (args: string[], stdin = '') =>
    run(['--endpoints', server.endpoint, ...flags, ...args], { connection: 'real', env, stdin })
  expect(await withFlags(['put', 'a/b', 'old'])).toMatchObject({ code: 0, shown: 'OK\n' })
  expect(await withFlags(['import', '-', '--to-prefix=a', '--yes'], 'b: new')).toMatchObject({
    code: 0,
  })
  const { stderr } = await withFlags(['put', 'large'], 'x'.repeat(2 ** 21))
  expect(stderr).toContain('vs. 2097152')
})
