// These tests compare tables on terminals of 80 and 160 columns, and their hints, with the golden
// files fixtures/golden/screens/tables-WIDTH.txt. UPDATE_GOLDEN=1 rewrites the files.
import { beforeAll, expect, test } from 'vitest'
import { textWidth } from '../../../../src/cli/output/text/text-width.js'
import type { RunOptions } from '../../../support/cli/run.js'
import { createTsctl } from '../../../support/cli/tsctl.js'
import { frozenClock, longTimeoutClock } from '../../../support/clocks/timeout-clocks.js'
import { expectGolden } from '../../../support/runner/golden.js'
import { suiteServer } from '../../../support/servers/suite-server.js'

const services = ['accounts', 'billing', 'cart', 'catalog', 'checkout', 'delivery']

const deployments = services.flatMap((service, index) =>
  ['eu', 'us'].map((zone, minor) => {
    const image = `registry.example.com/shop/${service}:1.${minor}.${index}`
    const value = { image, replicas: index + 1, region: `${zone}-west-1`, ready: true }
    return [`/deployments/production/${zone}/${service}`, JSON.stringify(value)]
  }),
)

const pairs = [
  ['/app/level', 'info'],
  [
    '/app/db',
    '{"host":"db1.internal.example.com","database":"orders","idleSeconds":300,"size":17}',
  ],
  ['/app/公告', '系统将于本周六凌晨两点至四点进行维护，期间订单服务暂停，请提前做好安排。'],
  ...deployments,
]

const server = suiteServer({ clock: longTimeoutClock })

const tsctl = createTsctl({ server, env: { NO_COLOR: '1' }, clock: frozenClock })

beforeAll(async () => {
  for (const [key, value] of pairs) await tsctl(`put ${key} ${value}`)
})

/** A real cluster has other ports, IDs and sizes in every run. */
const members = ['北京-1', '上海-2', '深圳-3'].map((name, index) => ({
  ID: String(0x8211f1d0f64f3269n + BigInt(index) * 0x0fa0_5b21_9c3d_7e11n),
  name,
  peerURLs: [`https://etcd-${index}.example.com:2380`],
  clientURLs: [`https://etcd-${index}.example.com:2379`],
  isLearner: false,
}))

const headerOf = (memberId = '0') => ({
  cluster_id: '1',
  member_id: memberId,
  revision: '16',
  raft_term: '2',
})

const statusOf = (endpoint: string | undefined) => ({
  header: headerOf(members.find(({ clientURLs }) => clientURLs[0] === endpoint)?.ID),
  version: '3.7.5',
  storageVersion: '3.7.0',
  dbSize: '2048000',
  dbSizeInUse: '1638400',
  dbSizeQuota: '2147483648',
  leader: members[0]?.ID,
  raftTerm: '2',
  raftIndex: '10482',
  raftAppliedIndex: '10482',
  isLearner: false,
  errors: [],
  downgradeInfo: { enabled: false, targetVersion: '' },
})

const stubCluster: RunOptions['connection'] = ({ endpoints }) => ({
  cluster: { memberList: async () => ({ header: headerOf(), members }) },
  maintenance: { status: async () => statusOf(endpoints?.[0]) },
})

const report = 'key,value.image,value.replicas,value.region,value.ready'

const commands: [line: string, options?: RunOptions][] = [
  ['get /app/level -w table'],
  ['get /app/ --prefix -w table'],
  ['get /deployments/ --prefix -w table'],
  [`get /deployments/ --prefix -w table --columns ${report}`],
  ['watch /app/ --prefix --rev 2 --count 1 -w table'],
  ['watch /app/ --prefix --rev 2 --count 3 -w table'],
  ['member list -w table', { connection: stubCluster }],
  ['endpoint status --cluster -w table', { connection: stubCluster }],
]

test.each([80, 160])('tables in %i columns match their golden file', async (columns) => {
  let screen = ''
  for (const [line, options] of commands) {
    const { shown, code } = await tsctl(line, { ...options, terminal: { columns } })
    expect(code, shown).toBe(0)
    expect(shown.split('\n').filter((it) => textWidth(it) > columns)).toEqual([])
    screen += `$ tsctl ${line}\n${shown}`
  }
  const file = `../../../../fixtures/golden/screens/tables-${columns}.txt`
  expectGolden(screen, new URL(file, import.meta.url))
})

test('in a pipe, --width keeps the start of every value and breaks a title', async () => {
  const { stdout } = await tsctl(
    `get /deployments/ --prefix -w table --columns ${report} --width 80`,
  )
  expect(stdout.match(/registry\.example\.co…/g)).toHaveLength(12)
  expect(stdout).not.toContain('value.replicas')
})
