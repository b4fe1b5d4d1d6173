// Tests where a command prints the password prompt.
import { expect, test } from 'vitest'
import { run } from '../../../support/cli/run.js'
import { startEmbedded } from '../../../support/servers/embedded.js'

test.each([
  { args: ['get', 'a'], stream: 'stdout' },
  { args: ['export', 'a'], stream: 'stderr' },
  { args: ['auth', 'export'], stream: 'stderr' },
])('$args prompts on $stream', async ({ args, stream }) => {
  await using server = await startEmbedded({ storage: 'memory' })
  const env = { ETCDCTL_ENDPOINTS: `127.0.0.1:${server.port}` }
  const result = await run([...args, '--user=root'], { env, connection: 'real', stdin: 'pw\n' })
  const prompted = (['stdout', 'stderr'] as const).filter((name) =>
    result[name].includes('Password: '),
  )
  expect(prompted).toEqual([stream])
})
