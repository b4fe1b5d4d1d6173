// Kine, the etcd of k3s: reading commands find every key, and nothing is called broken that kine
// does not have.
import { afterAll, beforeAll, expect, test } from 'vitest'
import { run } from '../cli/framework/run.js'
import { startKine } from '../support/kine.js'
import type { FakeServer } from './fake-server.js'

let kine: FakeServer
beforeAll(async () => {
  kine = await startKine({ '/a/x': '1', '/registry/health': 'well', last: 'z' })
})
afterAll(() => kine?.[Symbol.asyncDispose]())

const tsctl = async (...words: string[]) => {
  const { code, stdout, stderr } = await run([...words, `--endpoints=${kine.endpoint}`], {
    connection: 'real',
  })
  return { code, stdout: `${stdout}`, stderr }
}

test('all keys, and those of one level, are found', async () => {
  expect(await tsctl('find')).toEqual({
    code: 0,
    stdout: '/a/x\n/registry/health\nlast\n',
    stderr: '',
  })
  const { code, stdout } = await tsctl('export', '/a')
  expect([code, stdout.split('\n').slice(1, 3)]).toEqual([
    0,
    ['{"key":"/a/x","value":"1"}', '{"end":1}'],
  ])
})

test('it is healthy without a leader, alarms and transactions', async () => {
  expect(await tsctl('doctor')).toMatchObject({ code: 0, stderr: '' })
  const { code, stdout } = await tsctl('status')
  expect(code).toBe(0)
  expect(stdout).toMatch(/^kine +leader +healthy /m)
})
