// Tests that an agent runs the password command of a context again after a password was changed.
import { writeFile } from 'node:fs/promises'
import path from 'node:path'
import { expect, test } from 'vitest'
import { liveRun } from '../../../support/cli/live-run.js'
import { createTsctl } from '../../../support/cli/tsctl.js'
import { testDir } from '../../../support/disks/test-dirs.js'
import { describeWithEtcd, startRealEtcd } from '../../../support/servers/real-etcd.js'

describeWithEtcd('an agent whose passwords are rotated', () => {
  test('continues with the new passwords', async () => {
    const dir = testDir()
    const env = { XDG_CONFIG_HOME: dir, XDG_STATE_HOME: dir }
    const tsctl = createTsctl({ env })
    await using prod = await startRealEtcd()
    await using dr = await startRealEtcd()
    const file = path.join(dir, 'password')
    await writeFile(file, 'old')
    for (const [name, { endpoint, etcdctl }] of Object.entries({ prod, dr })) {
      for (const line of ['user add root:old', 'user grant-role root root', 'auth enable']) {
        await etcdctl(line.split(' '))
      }
      const context = `context set ${name} --endpoints ${endpoint} --user root`
      await tsctl.ok(context, '--password-command', `cat ${file}`)
    }
    const agent = liveRun('--context prod mirror follow /app --to dr'.split(' '), env)
    await agent.waitForOutput(/following the source/)
    await writeFile(file, 'new')
    const change = ['--user=root:old', 'user', 'passwd', 'root', '--interactive=false']
    for (const server of [prod, dr]) await server.etcdctl(change, 'new\n')
    await tsctl.ok('--context prod put /app/a 1')
    await tsctl.ok('--context dr wait /app/a --timeout 25s')
    agent.interrupt()
    expect(await agent.code).toBe(0)
  })
})
