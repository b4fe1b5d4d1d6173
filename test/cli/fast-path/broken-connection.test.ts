// This test cuts the connection of a put after a growing number of bytes, including in the middle
// of a frame. The put must be applied at most once, and may succeed only if it was applied.
import { expect, test } from 'vitest'
import { run } from '../../support/cli/run.js'
import { startCuttingProxy } from '../../support/network/cutting-proxy.js'
import { repetitions } from '../../support/runner/repetitions.js'
import { startEmbedded } from '../../support/servers/embedded.js'
import { runWithFastPath } from './run.js'

test('applies a put at most once, wherever its connection is cut', async () => {
  await using server = await startEmbedded({ storage: 'memory' })
  const target = { host: '127.0.0.1', port: server.port }
  let limitBytes: number | undefined
  // The CLI may reconnect; the second connection is not cut.
  const nextLimitBytes = () => {
    const next = limitBytes
    limitBytes = undefined
    return next
  }
  await using proxy = await startCuttingProxy({ target, nextLimitBytes })
  const versionOf = async (key: string): Promise<number> => {
    const args = ['get', key, '-w', 'json', `--endpoints=${server.endpoint}`]
    const { stdout } = await run(args, { connection: 'real' })
    return JSON.parse(`${stdout}`).kvs?.[0].version ?? 0
  }
  const codes = new Set<number>()
  const stride = repetitions({ always: 6, all: 1 })
  for (let bytes = 1; bytes < 200; bytes += stride) {
    limitBytes = bytes
    const key = `cut after ${bytes}`
    const { code } = await runWithFastPath(['put', key, 'v', `--endpoints=127.0.0.1:${proxy.port}`])
    const version = await versionOf(key)
    expect({ key, isOnce: version <= 1, isTrue: code !== 0 || version === 1 }).toEqual({
      key,
      isOnce: true,
      isTrue: true,
    })
    codes.add(code)
  }
  expect(codes).toEqual(new Set([0, 1]))
})
