// `put greeting hello world` stores only `hello`, as etcdctl does. This tests that an interactive
// user is warned.
import { expect, test } from 'vitest'
import { liveRun } from '../../../support/cli/live-run.js'
import { run } from '../../../support/cli/run.js'
import { startEmbedded } from '../../../support/servers/embedded.js'

test('put warns about extra arguments only on a terminal', async () => {
  await using server = await startEmbedded({ storage: 'memory' })
  const env = { ETCDCTL_ENDPOINTS: server.endpoint }
  const args = ['put', 'greeting', 'hello', 'big', 'world']
  expect((await run(args, { env, connection: 'real' })).stderr).toBe('')
  const live = liveRun(args, env, { isTerminal: true })
  expect(await live.code).toBe(0)
  expect(live.stderr()).toMatch(
    /^Warning: extra arguments ignored: the last 2; a value with spaces/,
  )
  const { stdout } = await run(['get', 'greeting'], { env, connection: 'real' })
  expect(`${stdout}`).toBe('greeting\nhello\n')
})
