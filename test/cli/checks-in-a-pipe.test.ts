// Tests that a command whose exit code is its result keeps that code if its reader has gone.
import { Writable } from 'node:stream'
import { expect, test } from 'vitest'
import { createTsctl } from '../support/cli/tsctl.js'
import { suiteServer } from '../support/servers/suite-server.js'

const tsctl = createTsctl({ server: suiteServer() })

const closedPipe = () =>
  new Writable({
    write: (_chunk, _encoding, done) => done(Object.assign(new Error(), { code: 'EPIPE' })),
  })

test.each([
  [`txn --if 'value("/k") = "other"' --then 'put /k 1'`, 7],
  ['status --count 3', 7],
  ['member list --expect-count 3', 7],
  ['member list', 0],
  // Only its reader ends it.
  ['status --watch', 0],
])('%s exits with %i', async (line, code) => {
  expect((await tsctl(line, { stdout: closedPipe() })).code).toBe(code)
})
