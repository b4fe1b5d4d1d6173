// Tests tsctl against a fake of kine, the etcd replacement in k3s. Read commands must find every
// key, and features that kine lacks must not be reported as failures.
import { afterAll, beforeAll, expect, test } from 'vitest'
import { run } from '../cli/framework/run.js'
import { startKine } from '../support/kine.js'
import type { FakeServer } from './fake-server.js'

let kine: FakeServer
beforeAll(async () => {
  kine = await startKine({ '/a/x': '1', '/registry/health': 'well', last: 'z' })
})
afterAll(() => kine?.[Symbol.asyncDispose]())

const tsctl = async (...args: string[]) => {
  const { code, stdout, stderr } = await run([...args, `--endpoints=${kine.endpoint}`], {
    connection: 'real',
  })
  return { code, stdout: `${stdout}`, stderr }
}

test('find lists all keys, and export reads the keys under a prefix', async () => {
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

test('doctor and status report healthy although kine has no leader, alarms or transactions', async () => {
  expect(await tsctl('doctor')).toMatchObject({
    code: 0,
    stderr: expect.stringMatching(/^not measured: disk, .*\n(not measured: .*\n)*$/),
  })
  const { code, stdout } = await tsctl('status')
  expect(code).toBe(0)
  expect(stdout).toMatch(/^kine +leader +healthy /m)
})
