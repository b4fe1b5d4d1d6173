// Tests that member and cluster IDs match those of real etcd members, and checks the error messages
// for invalid or inconsistent bootstrap flags.
import { expect, test } from 'vitest'
import { systemClock } from '../../src/platform/time/clock.js'
import {
  type BootstrapConfig,
  checkAdvertisedUrls,
  clusterId,
  initialMembers,
  memberId,
  parseInitialCluster,
} from '../../src/storage/initial-cluster.js'

const token = 'etcd-cluster'

test('the default member and cluster have the well-known IDs of etcd', () => {
  const id = memberId(['http://localhost:2380'], token)
  expect(id.toString(16)).toBe('8e9e05c52164694d')
  expect(clusterId([id]).toString(16)).toBe('cdf818194e3a8c32')
})

test('IDs do not depend on the order of URLs or members', () => {
  const urls = ['http://b:2', 'http://a:1']
  expect(memberId(urls, token)).toBe(memberId([...urls].reverse(), token))
  expect(clusterId([5n, 2n ** 63n, 7n])).toBe(clusterId([2n ** 63n, 7n, 5n]))
})

test('the ID of a member that joins later depends on the time at which it joins', () => {
  const ids = [undefined, 1700000000, 1700000001].map((at) => memberId(['http://a:1'], token, at))
  expect(new Set(ids).size).toBe(3)
})

const bootstrap: BootstrapConfig = {
  name: 'default',
  initialCluster: 'default=http://localhost:2380',
  initialClusterToken: token,
  initialAdvertisePeerUrls: 'http://localhost:2380',
}

test('sorts members by ID and merges the URLs of a repeated name', () => {
  const members = initialMembers({
    ...bootstrap,
    name: 'a',
    initialCluster: 'a=http://10.0.0.1:2380,b=http://10.0.0.2:2380,a=http://10.0.0.1:1',
    initialAdvertisePeerUrls: 'http://10.0.0.1:2380,http://10.0.0.1:1',
  })
  expect(members.map(({ name, peerUrls }) => [name, peerUrls])).toEqual(
    (members[0]?.name === 'a' ? ['a', 'b'] : ['b', 'a']).map((name) => [
      name,
      name === 'a' ? ['http://10.0.0.1:1', 'http://10.0.0.1:2380'] : ['http://10.0.0.2:2380'],
    ]),
  )
  expect((members[0]?.id ?? 0n) < (members[1]?.id ?? 0n)).toBe(true)
})

test('lowercases URL schemes and ignores spaces around a URL', () => {
  expect(parseInitialCluster('a= HTTP://x:1 ,,b=unix:///tmp/s,c=https://[::1]:2380')).toEqual(
    new Map([
      ['a', ['http://x:1']],
      ['b', ['unix:///tmp/s']],
      ['c', ['https://[::1]:2380']],
    ]),
  )
})

// These messages were recorded from `snapshot restore` of etcdctl 3.4.23, except the one for the
// host with three colons, which is from 3.7.1.
const rejectedCases: [change: Partial<BootstrapConfig>, message: string][] = [
  [
    { initialAdvertisePeerUrls: 'http://127.0.0.2:2380' },
    '--initial-cluster has default=http://localhost:2380 but missing from --initial-advertise-peer-urls=http://127.0.0.2:2380 (resolved urls: "http://127.0.0.2:2380" != "http://localhost:2380")',
  ],
  [
    { initialAdvertisePeerUrls: 'http://127.0.0.2:2380,http://localhost:2380' },
    '--initial-advertise-peer-urls has http://127.0.0.2:2380 but missing from --initial-cluster=default=http://127.0.0.2:2380,default=http://localhost:2380',
  ],
  [
    { initialCluster: 'default=http://localhost:2380,default=http://127.0.0.1:99' },
    '--initial-cluster has default=http://127.0.0.1:99 but missing from --initial-advertise-peer-urls=http://localhost:2380 (len(["http://localhost:2380"]) != len(["http://127.0.0.1:99" "http://localhost:2380"]))',
  ],
  [
    { initialCluster: 'default=http://localhost:2380,x=http://localhost:2380' },
    'initial cluster default=http://localhost:2380,x=http://localhost:2380 has duplicate url',
  ],
  [{ name: 'x' }, `couldn't find local name "x" in the initial cluster configuration`],
  [
    { initialCluster: '' },
    `couldn't find local name "default" in the initial cluster configuration`,
  ],
  [{ initialCluster: 'default' }, 'URL scheme must be http, https, unix, or unixs: '],
  [
    { initialCluster: '=http://a:1' },
    `couldn't find local name "default" in the initial cluster configuration`,
  ],
  [
    { initialCluster: 'default=ftp://localhost:2380' },
    'URL scheme must be http, https, unix, or unixs: ftp://localhost:2380',
  ],
  [
    { initialCluster: 'default=http://localhost' },
    'URL address does not have the form "host:port": http://localhost',
  ],
  [
    { initialCluster: 'default=http://:::2380' },
    'parse "http://:::2380": invalid port ":::2380" after host',
  ],
  [
    { initialCluster: 'default=http://localhost:2380/x' },
    'URL must not contain a path: http://localhost:2380/x',
  ],
  [
    { initialCluster: 'default=http://local host:2380' },
    'parse "http://local host:2380": invalid character " " in host name',
  ],
  [{ initialCluster: 'default=%zz' }, 'parse "%zz": invalid URL escape "%zz"'],
  [{ initialAdvertisePeerUrls: '' }, 'URL scheme must be http, https, unix, or unixs: '],
  [
    { initialAdvertisePeerUrls: 'http://localhost:2380,' },
    'URL scheme must be http, https, unix, or unixs: ',
  ],
]

for (const [change, message] of rejectedCases) {
  test(`${JSON.stringify(change)} is rejected with the same message as in etcdctl`, async () => {
    const checked = checkAdvertisedUrls({ ...bootstrap, ...change }, { clock: systemClock })
    await expect(checked).rejects.toThrow(
      expect.objectContaining({ name: 'InitialClusterError', message }),
    )
  })
}
