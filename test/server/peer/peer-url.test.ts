// Tests how a peer URL is converted to the address that is dialed.
import { expect, test } from 'vitest'
import { buildRequestTarget } from '../../../src/server/peer/peer-url.js'

test.each([
  ['http://127.0.0.1:2380', { hostname: '127.0.0.1', port: '2380' }],
  ['http://[fe80::1%25eth0]:2380', { hostname: 'fe80::1%eth0', port: '2380' }],
  ['unix:///run/etcd.sock', { socketPath: '/run/etcd.sock' }],
  // URLs like these could be stored before URLs were validated.
  ['http://[::1]:2380/path', { hostname: '::1', port: '2380' }],
  ['http://example', { hostname: 'example', port: 80 }],
])('resolves the dial target of %s', (url, target) => {
  expect(buildRequestTarget(url, '/raft')).toEqual({
    isTls: false,
    options: { ...target, path: '/raft' },
  })
})
