// Tests the warning about a write that may have been applied although its command failed.
import { once } from 'node:events'
import { createServer } from 'node:http2'
import type { AddressInfo } from 'node:net'
import { expect, onTestFinished, test } from 'vitest'
import { describeOutcome } from '../../../../src/cli/runtime/plans/unknown-outcome.js'
import { withUnknownOutcome } from '../../../../src/connection/errors.js'
import { EtcdError } from '../../../../src/protocol/etcd/rpc-errors.js'
import { run } from '../../../support/cli/run.js'

test('a write to a full database may have been applied only if it filled the database', () => {
  expect(describeOutcome(new EtcdError('noSpace'))).toBe('')
  expect(describeOutcome(withUnknownOutcome(new EtcdError('noSpace')))).toBe(
    'The request may have been applied if it was the one that filled the database.\n',
  )
})

const conditionalWarning = expect.stringMatching(/^If this endpoint does lead to etcd, .* applied/)

test.each([
  [404, []],
  [200, [conditionalWarning]],
  // A proxy can send any page in place of a lost response.
  [405, [conditionalWarning]],
  [500, [conditionalWarning]],
])(
  'a put that gets a web page with status %i warns unless it was declined',
  async (status, rest) => {
    const server = createServer((_, response) => {
      response.writeHead(status, { 'content-type': 'text/html' }).end('<p>')
    })
    onTestFinished(() => void server.close())
    await once(server.listen(0, '127.0.0.1'), 'listening')
    const endpoint = `127.0.0.1:${(server.address() as AddressInfo).port}`
    const { stderr } = await run(['put', 'k', 'v', '--endpoints', endpoint], { connection: 'real' })
    expect(stderr.trimEnd().split('\n')).toEqual([
      expect.stringContaining(
        status === 500
          ? 'HTTP status 500'
          : `${endpoint} speaks HTTP/2, but did not respond as etcd does; `,
      ),
      ...rest,
      expect.stringMatching(/^Error: /),
    ])
  },
)
