// Tests that a peer URL that would make an etcd member panic is rejected before it reaches the log.
import { expect, test } from 'vitest'
import { startEmbedded } from '../../support/servers/embedded.js'

test('a malformed peer URL is rejected by both member add and member update', async () => {
  await using server = await startEmbedded({ storage: 'memory' })
  const post = async (call: string, request: object): Promise<Record<string, unknown>> => {
    const url = `http://${server.endpoint}/v3/cluster/member/${call}`
    return (await (
      await fetch(url, { method: 'POST', body: JSON.stringify(request) })
    ).json()) as Record<string, unknown>
  }
  const before = (await post('list', {})).members as { ID: string }[]
  const ID = before[0]?.ID
  for (const peerURLs of [['http://127.0.0.1:238O'], ['http://a b:1'], ['http://a:1/x'], []]) {
    const expectedError = { message: 'etcdserver: given member URLs are invalid', code: 3 }
    expect(await post('update', { ID, peerURLs })).toMatchObject(expectedError)
    expect(await post('add', { peerURLs })).toMatchObject(expectedError)
  }
  expect((await post('list', {})).members).toEqual(before)
  const peerURLs = ['http://b:1', 'http://a:1']
  await post('update', { ID, peerURLs })
  expect((await post('list', {})).members).toMatchObject([{ ID, peerURLs }])
})
