// Tests the advice about permissions: after a denial, and after a grant that takes access away.
import { afterAll, beforeAll, describe, expect, test } from 'vitest'
import { type RunOptions, run } from '../../support/cli/run.js'
import { ignoreStalls } from '../../support/clocks/stalls.js'
import { startEmbedded } from '../../support/servers/embedded.js'
import { needsEtcd, startRealEtcd } from '../../support/servers/real-etcd.js'

ignoreStalls()

const terminal = { columns: 80 }

describe.for([
  { name: 'the bundled server', options: {}, start: () => startEmbedded({ storage: 'memory' }) },
  { name: 'etcd', options: needsEtcd, start: () => startRealEtcd() },
])('on $name', ({ name, options, start }) => {
  describe('advice', options, () => {
    let server: Awaited<ReturnType<typeof start>>
    const runAs = (user: string, line: string, more: RunOptions = {}) => {
      const login = user === '' ? [] : ['--user', user]
      const args = ['--endpoints', server.endpoint, ...login, ...line.split(' ')]
      const env = { NO_COLOR: '1', ...(user !== '' && { ETCDCTL_PASSWORD: 'pw' }) }
      return run(args, { connection: 'real', env, ...more })
    }

    /** Runs the printed commands as root, and returns how many there were. */
    async function paste(text: string): Promise<number> {
      const commands = text.match(/(?<=^ {2}tsctl .*)(?<!--)(role|user) (add|grant-).*/gm) ?? []
      for (const command of commands) expect((await runAs('root', command)).code, command).toBe(0)
      return commands.length
    }

    beforeAll(async () => {
      server = await start()
      for (const line of [
        'role add shop',
        'role grant-permission shop read /shop/ --prefix',
        'role grant-permission shop readwrite /mode',
        ...['root', 'shop', 'dev', 'new'].map((user) => `user add ${user}:pw`),
        ...['shop', 'dev'].map((user) => `user grant-role ${user} shop`),
        'auth enable',
      ])
        expect((await runAs('', line)).code).toBe(0)
    })
    afterAll(() => server[Symbol.asyncDispose]())

    const both = 'read: the key /mode, the prefix /shop/'
    test.for(
      [
        ['ls /', both],
        ['watch /shop --prefix', 'read: the prefix /shop/'],
        ['get  --prefix', both],
        ['find /', both],
        ['du', both],
        ['export /', both],
        ['del / --prefix --yes', 'write: the key /mode'],
      ].slice(0, name === 'etcd' ? 2 : undefined),
    )('%s names what the user may use, and grants nothing', async ([line = '', permitted]) => {
      const { stderr } = await runAs('dev', line)
      expect(stderr).toContain(`limit the command to what this user may ${permitted}\n`)
      expect(stderr).not.toContain('grant')
    })

    test('a user without permissions is not offered all keys', async () => {
      expect((await runAs('new', 'ls /')).stderr).toMatch(/user-new read --prefix .*PREFIX/)
    })

    test('a transaction that only reads is not offered write access', async () => {
      const { stderr } = await runAs('dev', 'txn --interactive=false', { stdin: '\nget /x\n\n\n' })
      expect(stderr).toContain('grant-permission user-dev read /x\n')
    })

    test('a denial for unknown keys has commands that can be pasted, above the error', async () => {
      const stdin = '\nput /mode 1\nput /other 1\n\n\n'
      const { stderr } = await runAs('dev', 'txn --interactive=false', { stdin })
      expect(stderr).toMatch(/user-dev readwrite --prefix .*PREFIX.*\nError: etcdserver: perm/)
      const shown = await runAs('dev', 'get /other', { terminal })
      expect(shown.stderr).toMatch(/\nError: etcdserver: permission denied\n$/)
    })

    test('a pasted grant reaches no other user, and keeps an earlier one', async () => {
      // This user has the name of a role that another user has too.
      expect(await paste((await runAs('shop', 'get -- -bill')).stderr)).toBe(3)
      expect(await paste((await runAs('shop', 'put -- -bill 1')).stderr)).toBe(1)
      expect((await runAs('shop', 'put --prev-kv -- -bill 2')).code).toBe(0)
      expect((await runAs('dev', 'get -- -bill')).stderr).toMatch(/permission denied\n$/)
    })

    test('a grant that takes access away warns a terminal, and its remedy allows both', async () => {
      await runAs('root', 'role add app')
      const grant = async (args: string): Promise<string> =>
        (await runAs('root', `role grant-permission app ${args}`, { terminal })).stderr
      expect(await grant('read /app/ --prefix')).toBe('')
      const warning = await grant('write /app/ --prefix')
      expect(warning).toMatch(
        /^Warning: role app has lost its read permission for the prefix \/app/,
      )
      expect(await paste(warning)).toBe(1)
      expect(await grant('read /app/ --prefix')).toContain('has lost its write permission')
      // Another permission of the role still allows reading.
      expect(await grant('read / --prefix')).toBe('')
      expect(await grant('write /app/ --prefix')).toBe('')
    })
  })
})

test('a script sends only the grant', async () => {
  const calls: string[] = []
  const call = (name: string) => async () => {
    calls.push(name)
    return { perm: [] }
  }
  const auth = { roleGet: call('roleGet'), roleGrantPermission: call('roleGrantPermission') }
  const args = ['role', 'grant-permission', 'app', 'write', 'k']
  const { code, stderr } = await run(args, { connection: () => ({ auth }) })
  expect([code, stderr, calls]).toEqual([0, '', ['roleGrantPermission']])
})
