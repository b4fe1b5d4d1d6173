// Tests the URLs in the command that starts the new member of `member replace`.
import { expect, test } from 'vitest'
import {
  replacementClientUrls,
  serverStartArgs,
} from '../../../../src/cli/commands/member/start-command.js'

const oldMember = {
  peerURLs: ['http://10.1.0.3:2380'],
  clientURLs: ['https://10.2.0.3:2379', 'unix:///run/etcd.sock'],
}

test.each([
  ['http://10.1.0.3:2380', oldMember.clientURLs],
  ['http://10.1.0.3:2390', oldMember.clientURLs],
  ['http://[fd00::9]:2380', ['https://[fd00::9]:2379', 'unix:///run/etcd.sock']],
])('a member with the peer URL %s gets the client URLs %j', (peerUrl, clientUrls) => {
  expect(replacementClientUrls(oldMember, [peerUrl])).toEqual(clientUrls)
})

test.each(['http', 'https'])('a member that never started serves clients over %s', (scheme) => {
  const peerURLs = [`${scheme}://10.0.0.9:2380`]
  const clientUrls = replacementClientUrls({ peerURLs, clientURLs: [] }, peerURLs)
  expect(clientUrls).toEqual([`${scheme}://10.0.0.9:2379`])
})

test('host names become one listen address, and Unix sockets stay as they are', () => {
  const clientUrls = ['http://a.example:2379', 'http://b.example:2379', 'unix:///run/etcd.sock']
  const args = serverStartArgs({ id: '1', name: 'm', peerUrls: oldMember.peerURLs, clientUrls }, [])
  expect(args.at(-1)).toBe('http://0.0.0.0:2379,unix:///run/etcd.sock')
})
