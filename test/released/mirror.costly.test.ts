// Tests that the mirror commands accept the positions that version 62ee7a82 has written.
import { readFileSync } from 'node:fs'
import { expect, test } from 'vitest'
import { startMirroredServers } from '../support/servers/mirrored-servers.js'

const file = new URL('../../fixtures/released/mirror-62ee7a82.jsonl', import.meta.url)
const [following = '', stopped = '', promoted = ''] = readFileSync(file, 'utf8').split('\n')

/** Rebuilds both clusters as they were recorded. Only the identity of the source differs. */
async function startWithPosition(recorded: string, userInfo = '') {
  const servers = await startMirroredServers()
  const { source, destination } = servers
  const { header } = await source.put('/app/a')
  const clusterId = BigInt(header?.cluster_id ?? 0).toString(16)
  const url = source.url.replace('://', `://${userInfo}`)
  const identity = { source: url, clusterId, appliedIndexOffset: undefined }
  const position = { ...JSON.parse(recorded), ...identity }
  for (let revision = 2; revision < position.writeRevision; revision++) await destination.put('/x')
  await destination.put('/app/a')
  await destination.put('/.tsctl/mirror//app', JSON.stringify(position))
  return servers
}

test('an agent resumes from a released position', async () => {
  const { source, destination, follow, mirror } = await startWithPosition(following)
  await follow('/app')
  await source.put('/app/b')
  await destination.waitForKey('/app/b')
  expect(await mirror('promote /app')).toMatch(/^0 2 keys are identical/)
})

test('a position whose source URL has a password works, and loses the password', async () => {
  const { source, destination, follow, mirror } = await startWithPosition(following, 'root:Zq9@')
  const readPosition = async () => {
    const { kvs } = await destination.connection.kv.range({
      key: Buffer.from('/.tsctl/mirror//app'),
    })
    return `${kvs[0]?.value}`
  }
  expect(await readPosition()).toContain('Zq9')
  expect(await mirror('status -w json')).toMatch(/^0 (?!.*Zq9)/s)
  await follow('/app')
  await source.put('/app/b')
  await destination.waitForKey('/app/b')
  expect(await readPosition()).toContain(`"source":"${source.url}"`)
  expect(await mirror('promote /app')).toMatch(/^0 2 keys are identical/)
})

test.each([
  ['has stopped', stopped],
  ['was promoted earlier', promoted],
])('a released mirror that %s needs a reset', async (problem, recorded) => {
  const { mirror } = await startWithPosition(recorded)
  expect(await mirror('follow /app')).toMatch(new RegExp(`^7 .*${problem}`))
  expect(await mirror('reset /app --yes')).toMatch(/^0 /)
  expect(await mirror('status --max-lag 1h')).toMatch(/^0 /)
})
