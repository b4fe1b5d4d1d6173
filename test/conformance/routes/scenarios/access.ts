// The scenarios of the commands that manage users, roles and authentication.
import { writeFile } from 'node:fs/promises'
import { expect } from 'vitest'
import { connected } from '../../../support/clients/connecting.js'
import { noLogin } from '../logins.js'
import { oldGrpcProxy, type Scenario } from '../scenario.js'
import type { Trial } from '../trial.js'

const access = {
  users: { ann: { roles: ['app'], passwordFrom: { env: 'PASSWORD' } } },
  roles: { app: [{ readwrite: '/app/' }] },
}

/** Some commands report whether authentication is enabled. */
const hasAuth = ({ setting }: Trial): boolean => setting.login !== noLogin

const rootRole = expect.stringMatching(/^root: /)
const withAnn = { users: ['ann: app', 'root: root'], roles: ['app: 2 /app/', rootRole] }

export const accessScenarios: readonly Scenario[] = [
  {
    name: 'managing users and roles',
    commands: [
      ...['add', 'get', 'list', 'passwd', 'delete'].map((it) => `user ${it}`),
      ...['add', 'get', 'list', 'delete'].map((it) => `role ${it}`),
      ...['user grant-role', 'user revoke-role', 'role grant-permission', 'role revoke-permission'],
    ],
    async run(trial) {
      await trial.tsctl('user add ann:secret')
      await trial.tsctl('role add app')
      await trial.tsctl('role grant-permission app readwrite /app/ --prefix')
      await trial.tsctl('user grant-role ann app')
      expect(await trial.state()).toMatchObject(withAnn)
      for (const line of ['user get ann --detail', 'user list', 'role get app', 'role list']) {
        await trial.tsctl(line)
      }
      await trial.tsctl('user passwd ann --interactive=false', { stdin: 'changed\n' })
      await trial.tsctl('user revoke-role ann app')
      await trial.tsctl('role revoke-permission app /app/ --prefix')
      await trial.tsctl('role delete app')
      await trial.tsctl('user delete ann')
      expect(await trial.state()).toMatchObject({ users: ['root: root'], roles: [rootRole] })
    },
  },
  {
    name: 'importing and exporting permissions',
    commands: ['auth import', 'auth export', 'auth who-can'],
    async run(trial) {
      await writeFile(`${trial.dir}/access.json`, JSON.stringify(access))
      await trial.tsctl('auth import DIR/access.json', { env: { PASSWORD: 'secret' } })
      expect(await trial.state()).toMatchObject(withAnn)
      const { stdout } = await trial.tsctl('auth export', { varying: /^enabled: \w+/g })
      expect(stdout).toContain(`enabled: ${hasAuth(trial)}`)
      const varying = /^authentication is disabled, .*\n/g
      const { stderr } = await trial.tsctl('auth who-can write /app/a', { varying })
      expect(stderr.includes('authentication is disabled')).toBe(!hasAuth(trial))
    },
  },
  {
    name: 'the status of authentication',
    commands: ['auth status'],
    async run(trial) {
      const options = { varying: /true|false/g, ...trial.needsRelease('3.5') }
      const { code, stdout } = await trial.tsctl('auth status', options)
      expect(stdout.includes(`Status: ${hasAuth(trial)}`)).toBe(code === 0)
    },
    refusal: {
      on: oldGrpcProxy,
      async run(trial) {
        await trial.refused('auth status')
      },
    },
  },
  {
    name: 'enabling authentication',
    commands: ['auth enable', 'auth token', 'auth can-i', 'auth disable'],
    enablesAuth: true,
    async run(trial) {
      await writeFile(`${trial.dir}/access.json`, JSON.stringify(access))
      await trial.tsctl('auth import DIR/access.json', { env: { PASSWORD: 'secret' } })
      await trial.tsctl('user add root:secret')
      trial.record('auth enable', await trial.attempt('auth enable'))
      for (const { endpoint } of trial.members.all) {
        await using anonymous = await connected(endpoint)
        await expect(anonymous.kv.range({ key: Buffer.from('k') })).rejects.toThrow('name is empty')
      }
      await trial.members.logIn()
      await trial.tsctl('auth can-i write /app/a --user ann:secret')
      await trial.tsctl('auth can-i write /zebra --user ann:secret', { code: 7 })
      const { stdout } = await trial.tsctl('auth token --user ann:secret', { hasOwnOutput: true })
      await trial.tsctl('put /app/a 1', { env: { ETCDCTL_AUTH_JWT_TOKEN: stdout.trim() } })
      await trial.tsctl('auth disable --user root:secret')
      await trial.tsctl('put /zebra 1')
    },
  },
]
