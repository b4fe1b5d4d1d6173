// `put greeting hello world` stores hello, as in etcdctl. A person is told.
import { expect, test } from 'vitest'
import { startEmbedded } from '../../../support/embedded.js'
import { liveRun } from '../../framework/live-run.js'
import { run } from '../../framework/run.js'

test('words behind the value are named on a terminal only', async () => {
  await using server = await startEmbedded({ storage: 'memory' })
  const env = { ETCDCTL_ENDPOINTS: server.endpoint }
  const words = ['put', 'greeting', 'hello', 'big', 'world']
  expect((await run(words, { env, connection: 'real' })).stderr).toBe('')
  const live = liveRun(words, env, { isTerminal: true })
  expect(await live.code).toBe(0)
  expect(live.stderr()).toBe('ignored: big world; a value with spaces needs quotes\n')
  const { stdout } = await run(['get', 'greeting'], { env, connection: 'real' })
  expect(`${stdout}`).toBe('greeting\nhello\n')
})
