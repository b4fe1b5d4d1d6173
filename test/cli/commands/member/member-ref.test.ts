// Tests that commands accept a member name where etcdctl accepts only an ID.
import { beforeAll, expect, test } from 'vitest'
import { lastLine } from '../../../support/cli/run.js'
import { createTsctl } from '../../../support/cli/tsctl.js'
import { suiteServer } from '../../../support/servers/suite-server.js'

// This name is also a valid hexadecimal ID.
const server = suiteServer({ config: { name: 'abc' } })
let id = ''
beforeAll(async () => {
  id = (await tsctl('member list')).stdout.split(',')[0] ?? ''
})

const tsctl = createTsctl({ server })

test('a member name is resolved to its ID, even if the name looks like an ID', async () => {
  const { stdout } = await tsctl('member update abc --peer-urls=http://127.0.0.1:7')
  expect(stdout).toMatch(new RegExp(`^Member +${id} updated in cluster `))
  expect((await tsctl('move-leader abc')).stdout).toContain(`to ${id}`)
})

test('a peer URL names its member, and an unknown one is refused with the known ones', async () => {
  const url = (await tsctl('member list --columns=peerUrls')).stdout.trim()
  const moved = await tsctl('move-leader', `${url.toUpperCase()}/`, '--columns=toId')
  expect(moved.stdout).toBe(`${id}\n`)
  expect(lastLine(await tsctl('member remove http://other:2380'))).toBe(
    `Error: no member has the peer URL http://other:2380; the peer URLs are ${url}`,
  )
})

test('an abbreviated subcommand resolves as it does in etcdctl', async () => {
  for (const abbreviation of ['r', 're', 'rem']) {
    const result = await tsctl('member', abbreviation, 'm7')
    expect([result.code, lastLine(result)]).toEqual([
      128,
      expect.stringContaining('bad member ID arg'),
    ])
  }
  expect((await tsctl('member re --help')).stdout).toContain('member remove <memberID>')
})

test('an unknown name gets the error of etcdctl, and etcdctl mode accepts only IDs', async () => {
  const message = 'Error: bad member ID arg (strconv.ParseUint: parsing "m7": invalid syntax), '
  for (const program of ['tsctl', 'etcdctl'] as const) {
    const result = await tsctl('member remove m7', { program })
    expect(lastLine(result)).toBe(`${message}expecting ID in Hex`)
    expect(result.code).toBe(128)
  }
  const unknown = await tsctl('member remove abc', { program: 'etcdctl' })
  expect(lastLine(unknown)).toBe('Error: etcdserver: member not found')
})
