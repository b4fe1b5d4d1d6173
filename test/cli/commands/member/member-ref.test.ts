// Members by their names, where etcdctl takes ids alone.
import { afterAll, beforeAll, expect, test } from 'vitest'
import { type Embedded, startEmbedded } from '../../../support/embedded.js'
import { lastLine, run } from '../../framework/run.js'

let server: Embedded
let id = ''
beforeAll(async () => {
  // A name that could be an id.
  server = await startEmbedded({ storage: 'memory', config: { name: 'abc' } })
  id = `${(await tsctl(['member', 'list'])).stdout}`.split(',')[0] ?? ''
})
afterAll(() => server[Symbol.asyncDispose]())

const tsctl = (words: string[], program: 'tsctl' | 'etcdctl' = 'tsctl') =>
  run(words, { env: { ETCDCTL_ENDPOINTS: server.endpoint }, connection: 'real', program })

test('a name stands for its id, also one that looks like an id', async () => {
  const { stdout } = await tsctl(['member', 'update', 'abc', '--peer-urls=http://127.0.0.1:7'])
  expect(`${stdout}`).toMatch(new RegExp(`^Member +${id} updated in cluster `))
  expect(`${(await tsctl(['move-leader', 'abc'])).stdout}`).toContain(`to ${id}`)
})

test('a short form that works with etcdctl means what it means there', async () => {
  for (const word of ['r', 're', 'rem']) {
    const got = await tsctl(['member', word, 'm7'])
    expect([got.code, lastLine(got)]).toEqual([128, expect.stringContaining('bad member ID arg')])
  }
  expect(`${(await tsctl(['member', 're', '--help'])).stdout}`).toContain(
    'member remove <memberID>',
  )
})

test('a word that is neither gets the error of etcdctl, where only ids count', async () => {
  const problem = 'Error: bad member ID arg (strconv.ParseUint: parsing "m7": invalid syntax), '
  for (const program of ['tsctl', 'etcdctl'] as const) {
    const got = await tsctl(['member', 'remove', 'm7'], program)
    expect(lastLine(got)).toBe(`${problem}expecting ID in Hex`)
    expect(got.code).toBe(128)
  }
  const unknown = await tsctl(['member', 'remove', 'abc'], 'etcdctl')
  expect(lastLine(unknown)).toBe('Error: etcdserver: member not found')
})
