// Tests the note about HTTPS_PROXY. The table has the results of Go's `http.ProxyFromEnvironment`.
import { expect, test } from 'vitest'
import { findProxyVariable } from '../../../src/connection/diagnosis/etcdctl-proxy.js'
import { ContextError } from '../../../src/platform/abort/context-error.js'
import { DialError } from '../../../src/protocol/grpc/client/channel.js'
import { failing, lastLine, run } from '../../support/cli/run.js'

const proxy = 'http://me:s3cret@proxy.test:3128'

test.each([
  ['etcd.test', '', true],
  ['localhost', '', false],
  ['127.8.0.1', '', false],
  ['::1', '', false],
  ['::ffff:127.0.0.1', '', false],
  ['etcd.test', 'other, *', false],
  ['A.etcd.test', 'other, Etcd.test', false],
  ['myetcd.test', 'etcd.test', true],
  ['etcd.test', '.etcd.test', true],
  ['a.etcd.test', '*.etcd.test', false],
  ['etcd.test', 'etcd.test:2379', false],
  ['etcd.test', 'etcd.test:443', true],
  ['10.1.2.3', '10.0.0.0/8', false],
  ['10.1.2.3', '10.0.0.0/16,10.0.0.0/99,2.3', true],
  ['10.1.2.3', '10.1.2.3:2379', false],
  ['fd00::1', '[fd00:0::1]:2379', false],
  ['fd00::1', 'fd00::/8', false],
])('%s with NO_PROXY="%s" is proxied: %s', (host, noProxy, isProxied) => {
  const find = (env: Record<string, string>) => findProxyVariable({ host, port: '2379' }, env)
  expect([
    find({ HTTPS_PROXY: proxy, NO_PROXY: noProxy }),
    find({ HTTPS_PROXY: '', https_proxy: proxy, no_proxy: noProxy }),
    find({ HTTP_PROXY: proxy }),
  ]).toEqual(isProxied ? ['HTTPS_PROXY', 'https_proxy', undefined] : Array(3).fill(undefined))
})

/** Runs a command whose calls all fail, because the name of the endpoint does not resolve. */
function runUnreachable(args: string[], env: Record<string, string>) {
  const fault = { fault: 'noSuchHost', reason: 'no such host', usesTls: false } as const
  const cause = new DialError({ host: 'etcd.test', port: 2379 }, fault)
  const fail = failing(new ContextError('deadlineExceeded', { cause }))
  return run([...args, '--endpoints=etcd.test:2379'], {
    env,
    connection: () => ({
      cluster: { memberList: fail },
      maintenance: { status: fail, defragment: fail },
    }),
  })
}

test.each(['member list', 'status', 'doctor', 'defrag'])(
  '%s mentions the proxy without its value, and ends as it does without one',
  async (line) => {
    const proxied = await runUnreachable(line.split(' '), { HTTPS_PROXY: proxy })
    const direct = await runUnreachable(line.split(' '), { HTTPS_PROXY: proxy, NO_PROXY: 'test' })
    expect(proxied.shown).toContain('HTTPS_PROXY is set, but unlike etcdctl, tsctl does not use it')
    expect(proxied.shown).toMatch(/ add --proxy-url="\$(env:)?HTTPS_PROXY"/)
    expect(proxied.shown).not.toContain('s3cret')
    expect(direct.shown).not.toContain('PROXY')
    const [actual, expected] = [proxied, direct].map((result) => [
      result.code,
      lastLine(result).replace(/took \S+/, ''),
    ])
    expect(actual).toEqual(expected)
  },
)
