// Tests that `doctor` and `status` find the several clusters that a wrong or incomplete restore
// leaves, and that several addresses of one server are not mistaken for them.
import { describe, expect, test } from 'vitest'
import { detectMixedClusters } from '../../../src/connection/diagnosis/cluster-view.js'
import { Member } from '../../../src/protocol/etcd/gen/rpc.js'
import { run } from '../../cli/framework/run.js'
import { eventually, withMember } from '../../support/cluster.js'
import { startEmbedded } from '../../support/embedded.js'
import { freePorts } from '../../support/free-ports.js'
import { createInProcessMembers } from '../../support/in-process-members.js'
import { ignoreStalls } from '../../support/stalls.js'
import { memberViews } from './member-reports.js'

ignoreStalls()

const tsctl = (endpoints: readonly string[], ...args: string[]) =>
  run([...args, `--endpoints=${endpoints}`], { connection: 'real' })

async function doctor(...endpoints: string[]) {
  const { code, stdout } = await tsctl(endpoints, 'doctor', '--timeout=60s', '-w', 'json')
  const rows: { result: string; problem: string; remedy: string }[] = JSON.parse(`${stdout}`)
  const failures = rows.filter(({ result }) => result === 'failure')
  return { code, problems: failures.map(({ problem }) => problem), remedy: failures[0]?.remedy }
}

const status = (...endpoints: string[]) => tsctl(endpoints, 'status', '--timeout=60s')

const freeUrls = async (count: number) =>
  (await freePorts(count)).map((port) => `http://127.0.0.1:${port}`)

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

test('a restore of one member of three is a failure until it is completed', async () => {
  await using members = await createInProcessMembers(3)
  const [url = '', restoredUrl = ''] = await freeUrls(2)
  const [, , third] = await Promise.all([
    members.start(0, { listenClientUrls: [url] }),
    members.start(1),
    members.start(2),
  ])
  const snapshot = `${members.dirOf(0)}.db`
  const { members: listed } = await withMember({ endpoint: url }, ({ cluster }) =>
    cluster.memberList({ linearizable: true }),
  )
  expect((await tsctl([url], 'put', 'k', 'v')).code).toBe(0)
  expect((await tsctl([url], 'snapshot', 'save', snapshot)).code).toBe(0)
  async function restore(index: number) {
    const { code, stderr } = await run([
      ...['snapshot', 'restore', snapshot, '--replace', `--data-dir=${members.dirOf(index)}`],
      ...[`--name=m${index}`, '--initial-cluster-token=restored'],
      `--initial-cluster=${listed.map(({ name, peerURLs }) => `${name}=${peerURLs}`)}`,
      `--initial-advertise-peer-urls=${listed.find(({ name }) => name === `m${index}`)?.peerURLs}`,
    ])
    expect(code, stderr).toBe(0)
  }
  await members.kill(third)
  await restore(2)
  // Its old client URL stays closed, so only its peer URL shows the other cluster.
  const restored = members.start(2, { listenClientUrls: [restoredUrl] })
  await eventually('the restored member', async () => {
    const { code } = await tsctl([restoredUrl], 'endpoint', 'status')
    return code === 0 || undefined
  })
  const remedy = expect.stringMatching(/for the restored data.*for the old data/s)
  expect(await doctor(url)).toEqual({ code: 1, problems: ['separateCluster'], remedy })

  await members.kill()
  await Promise.all([restore(0), restore(1)])
  await Promise.all([restored, members.start(0), members.start(1)])
  expect(await doctor(restoredUrl)).toMatchObject({ code: 0, problems: [] })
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
