// Tests that the remedy for a peer port never names a peer URL as the endpoint to use.
import { expect, test } from 'vitest'
import { formatExplanation } from '../../../src/connection/diagnosis/diagnosis.js'
import { diagnosePeerPort } from '../../../src/connection/diagnosis/http-probe.js'

const member = (name: string, peer: string, ...clients: string[]) => ({
  name,
  peerURLs: [`http://${peer}`],
  clientURLs: clients.map((client) => `http://${client}`),
})

const healthy = member('a', 'a:2380', 'a:2379')
const wrong = member('c', 'c:2380', 'c:2380')
const restart = 'restart c with --advertise-client-urls'

test.each([
  ['the member advertises it', 'c', [healthy, wrong], restart],
  ['it is one of two URLs', 'c', [member('c', 'c:2380', 'c:2379', 'c:2380')], restart],
  ['another member advertises it', 'a', [healthy, member('c', 'c:2380', 'a:2380')], restart],
  ['no member has a usable URL', 'alias', [wrong], restart],
  [
    'it is named localhost',
    '127.0.0.1',
    [member('c', '127.0.0.1:2380', 'localhost:2380')],
    restart,
  ],
  ['only another port is advertised', 'a', [wrong, healthy], '--endpoints=http://a:2379'],
  ['no member has started', 'a', [member('', 'a:2380')], '--endpoints=HOST:2379'],
])('the remedy for a peer port if %s', (_name, host, members, remedy) => {
  expect(formatExplanation(diagnosePeerPort(members, { host, port: 2380 }, {}))).toContain(remedy)
})
