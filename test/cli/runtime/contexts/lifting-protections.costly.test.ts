// Tests that the hint after a refused deletion lifts exactly the protections that refuse it.
import { expect, test } from 'vitest'
import { createTsctl } from '../../../support/cli/tsctl.js'
import { withContexts } from '../../../support/cli/with-contexts.js'
import { suiteServer } from '../../../support/servers/suite-server.js'

const server = suiteServer()

test.each([
  ['del /a/b/1', '', '/a, /a/b', '/a/c /z'],
  ['del /a --prefix', '', '/a, /a/b, /a/c', '/z'],
  ['txn', '\ndel /a/b/1\nput /z 1\n\ndel /z\n\n', '/a, /a/b, /z', '/a/c'],
  ['lease revoke LEASE', '', '/a, /a/b, /z', '/a/c'],
  ['copy /a /new --move --leases=keep --yes', '', '/a, /a/b', '/a/c /z'],
])('`%s` succeeds after one suggested command', async (line, stdin, lifted, kept) => {
  using contexts = await withContexts(
    `contexts:\n  p:\n    endpoints: [${server.endpoint}]\n    protect: [/a, /a/b, /a/c, /z]\n`,
  )
  const tsctl = createTsctl({ env: { ...contexts.env, TSCTL_CONTEXT: 'p' } })
  const lease = (await tsctl('lease grant 600')).stdout.split(' ')[1] ?? ''
  const unguarded = `--context= --endpoints=${server.endpoint}`
  for (const key of ['/a/1', '/a/b/1', '/z'])
    await tsctl(`put ${key} 1 --lease=${lease} ${unguarded}`)
  const runDeletion = () => tsctl(line.replace('LEASE', lease), { stdin })

  const { code, stderr } = await runDeletion()
  const command = `context set p ${lifted.replace(/([^ ,]+),?/g, '--unprotect=$1')}`
  expect(code).toBe(7)
  expect(stderr).toContain(`\`tsctl ${command}\` lifts the protection of ${lifted}`)
  await tsctl(command)
  expect(contexts.text()).toContain(`protect: [${kept.replace(' ', ', ')}]`)
  expect((await runDeletion()).code).toBe(0)
})
