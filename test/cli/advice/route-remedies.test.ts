// Tests that a remedy does not change the cluster or restart a member that may only lack a route.
import { expect, test } from 'vitest'
import type { ConnectOptions } from '../../../src/connection/connect.js'
import { diagnose } from '../../../src/connection/diagnosis/diagnosis.js'
import { assessCluster } from '../../../src/health/cluster-health.js'
import { systemClock } from '../../../src/platform/time/clock.js'
import { MemberListResponse, StatusResponse } from '../../../src/protocol/etcd/gen/rpc.js'
import { EtcdError } from '../../../src/protocol/etcd/rpc-errors.js'
import { run } from '../../support/cli/run.js'
import { type MemberReport, memberViews } from '../../support/health/member-reports.js'

const members = ['1', '2', '3'].map((ID) => ({
  ID,
  name: `m${ID}`,
  clientURLs: [`http://127.0.0.1:${ID}`],
}))
const proxyList = [{ clientURLs: ['http://127.0.0.1:1'] }]

test.each([
  ['a tunnel', members, '1', /there is none to m2, m3; .*--proxy-url/],
  ['etcd grpc-proxy', proxyList, '1', /etcd grpc-proxy hides them; .*--endpoints/],
  [
    'a route to a quorum',
    members,
    '12',
    /defrag --cluster --skip-unreachable --compact 0 --disarm/,
  ],
])('the remedy for a full database fits %s', async (_, list, reachedIds, remedy) => {
  const connection = ({ endpoints }: ConnectOptions) => {
    const id = endpoints[0]?.at(-1) ?? ''
    if (!reachedIds.includes(id)) throw new Error('connection refused')
    const status = { header: { cluster_id: '7', member_id: id }, leader: '1' }
    return {
      clock: systemClock,
      tls: {},
      kv: { put: () => Promise.reject(new EtcdError('noSpace')), range: async () => ({}) },
      cluster: { memberList: async () => MemberListResponse.fromPartial({ members: list }) },
      maintenance: { status: async () => StatusResponse.fromPartial(status) },
    }
  }
  const { stderr } = await run(['put', 'k', 'v', '--endpoints=http://127.0.0.1:1'], { connection })
  expect(stderr).toMatch(remedy)
  expect(/compaction|defrag|disarm/.test(stderr)).toBe(reachedIds.length > 1)
})

test.each([
  ['fragmented', true],
  ['nearlyFullOfHistory', true],
  ['alarmLeft', true],
  ['longHistory', false],
] as const)('the remedy for %s needs every member: %s', (symptom, needsAll) => {
  const { remedy } = diagnose({ symptom, facts: { routeRemedy: 'the route' } })
  expect(remedy === 'the route').toBe(needsAll)
})

const down = { absence: 'down' } as const

test.each<[string, MemberReport[]]>([
  ['noMajority', [{ leader: 0 }, down]],
  ['memberDown', [{}, {}, down]],
])("%s advises a restart only if a member's own URL responds", (problem, reports) => {
  const tunnel = 'http://127.0.0.1:9'
  const diagnoseAt = (route: { endpoint?: string }) => {
    const views = memberViews(...reports).map((view) => ({
      ...view,
      listedBy: tunnel,
      result: view.result && { ...view.result, ...route },
    }))
    return assessCluster({ members: views }).violations.map((it) => diagnose(it))
  }
  expect(diagnoseAt({})).toMatchObject([
    { symptom: problem, remedy: expect.stringContaining('restart') },
  ])
  const [indirect] = diagnoseAt({ endpoint: tunnel })
  expect(indirect?.variantOf).toBe(problem)
  expect(indirect?.remedy).toContain('--proxy-url')
  expect(indirect?.remedy).not.toMatch(/restart|--lost|replace/)
})
