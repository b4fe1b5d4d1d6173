// Tests that `doctor` and `status` find the several clusters that a wrong or incomplete restore
// leaves, and that several addresses of one server are not mistaken for them.
import { describe, expect, test } from 'vitest'
import { detectMixedClusters } from '../../../src/health/cluster-view.js'
import { Member } from '../../../src/protocol/etcd/gen/rpc.js'
import { ignoreStalls } from '../../support/clocks/stalls.js'
import { memberViews } from '../../support/health/member-reports.js'
import { startEmbedded } from '../../support/servers/embedded.js'
import { doctor, freeUrls, status } from './cluster-commands.js'

ignoreStalls()

describe('endpoints with one member ID', () => {
  /** Servers with the default peer URL and token get the same IDs, as restored ones do. */
  const startCopy = (url: string, advertisedUrl: string) =>
    startEmbedded({
      storage: 'memory',
      config: { listenClientUrls: [url], advertiseClientUrls: [advertisedUrl] },
    })

  test('are separate clusters if they advertise different URLs', async () => {
    const [a = '', b = ''] = await freeUrls(2)
    await using _first = await startCopy(a, a)
    await using _second = await startCopy(b, b)
    const { code, shown } = await status(a, b)
    expect([code, shown]).toEqual([1, expect.stringContaining('lead to separate clusters')])
  })

  test('are separate clusters if the test write reaches only one of them', async () => {
    const [a = '', b = ''] = await freeUrls(2)
    await using _first = await startCopy(a, a)
    await using _second = await startCopy(b, a)
    expect((await status(a, b)).code).toBe(0)
    expect(await doctor(a, b)).toMatchObject({ code: 1, problems: ['severalClusters'] })
    expect((await status(b, a)).code).toBe(1)
  })

  test('are healthy if they lead to one server, and only they cost more requests', async () => {
    const urls = await freeUrls(2)
    const config = { listenClientUrls: urls, advertiseClientUrls: urls.slice(0, 1) }
    await using _server = await startEmbedded({ storage: 'memory', config })
    expect(await doctor(...urls)).toMatchObject({ code: 0, problems: [] })
    const countQueries = async (endpoints: string[]) => {
      const { code, dialled } = await status(...endpoints)
      expect(code).toBe(0)
      return dialled.length
    }
    // One connection lists the members, and each of the others queries an endpoint.
    expect([await countQueries(urls.slice(0, 1)), await countQueries(urls)]).toEqual([2, 5])
  })
})

test.each([
  [['a', 'b'], ['a', 'b'], 'overlappingClusters'],
  [['a', 'b'], ['c', 'd'], 'severalClusters'],
  [['a'], ['a'], 'severalClusters'],
])('endpoints of clusters with the peer URLs %j and %j are %s', (first, second, symptom) => {
  const views = [first, second].map((urls, cluster) => ({
    endpoint: `${cluster}`,
    result: memberViews({ cluster })[0]?.result,
    error: undefined,
    members: urls.map((url) => Member.fromPartial({ peerURLs: [url] })),
  }))
  expect(detectMixedClusters(views)?.symptom).toBe(symptom)
})
