// Runs the complete CI job of docs/guides/recipes.md on three members with authentication. It must
// work while one member is down, and fail with the reason if anything else is broken.
import { execFile } from 'node:child_process'
import { existsSync, mkdirSync, readFileSync, writeFileSync } from 'node:fs'
import path from 'node:path'
import { afterAll, beforeAll, describe, expect, test } from 'vitest'
import { longTimeoutEnv } from '../support/cli/run.js'
import { createTsctl } from '../support/cli/tsctl.js'
import { readCodeBlocks } from '../support/code-blocks.js'
import { testDir } from '../support/disks/test-dirs.js'
import { programCommand } from '../support/programs/program.js'
import { needsBash } from '../support/programs/system-programs.js'
import { type ProcessCluster, startProcessCluster } from '../support/servers/cluster.js'
import { needsEtcdIf } from '../support/servers/real-etcd.js'

const blocksOf = (language: string) =>
  readCodeBlocks('docs/guides/recipes.md', 'Run a complete CI job', language)
const [jobScript = '', deployScript = ''] = blocksOf('sh')
const [cart = ''] = blocksOf('json')

const summary = `### Services

| FILE | OWNER | REPLICAS |
| --- | --- | ---: |
| \`cart.json\` | \`ann\` | 3 |
| \`mail.json\` | \`ann\` | 2 |

### Services of each owner

| OWNER | COUNT |
| --- | ---: |
| \`ann\` | 2 |

`

interface JobChanges {
  readonly mail?: string
  readonly env?: Record<string, string | undefined>
  /** It replaces the job's minute, for a wait that must fail. */
  readonly wait?: string
}

for (const program of ['tsctl', 'etcd'] as const) {
  describe(`on ${program}`, { ...needsBash, ...needsEtcdIf(program === 'etcd') }, () => {
    let cluster: ProcessCluster
    const login = () => ({
      ...longTimeoutEnv,
      ETCDCTL_ENDPOINTS: cluster.endpoints.join(','),
      ETCDCTL_USER: 'root',
      ETCDCTL_PASSWORD: 'secret',
    })

    const tsctl = createTsctl(() => ({ env: login() }))
    const readKeys = () => tsctl.ok('get / --prefix --columns key,value.replicas')
    const deployed = '/apps/other/key\t\n/apps/shop/cart.json\t3\n/apps/shop/mail.json\t2\n'

    async function runJob({ mail = cart.replace('3', '2'), env, wait = '1m' }: JobChanges = {}) {
      const cwd = testDir()
      const files = {
        tsctl: `#!/bin/sh\nexec ${programCommand()} "$@"\n`,
        'job.sh': jobScript.replace('--wait 1m', `--wait ${wait}`),
        'deploy.sh': deployScript,
        'services/cart.json': cart,
        'services/mail.json': mail,
      }
      mkdirSync(path.join(cwd, 'services'))
      for (const [name, text] of Object.entries(files))
        writeFileSync(path.join(cwd, name), text, { mode: 0o755 })
      const PATH = `${cwd}:${process.env.PATH}`
      const options = { cwd, env: { PATH, HOME: cwd, APP: 'shop', ...login(), ...env } }
      const log = await new Promise<string>((resolve) => {
        execFile('sh', ['job.sh'], options, (error, ...output) =>
          resolve(`${error?.code ?? 0}\n${output.join('')}`),
        )
      })
      return { log, fileOf: (name: string) => path.join(cwd, name) }
    }

    async function expectSuccess(): Promise<void> {
      await tsctl.ok('put /apps/shop/removed.json {}')
      const { log, fileOf } = await runJob()
      expect(log).toMatch(/^0\n/)
      expect(await readKeys()).toBe(deployed)
      expect(readFileSync(fileOf('summary.md'), 'utf8')).toBe(summary)
      expect(await tsctl.ok(`find / --from ${fileOf('shop.db')} --name mail.json`)).toBe(
        '/apps/shop/mail.json\n',
      )
    }

    beforeAll(async () => {
      const flags = ['--bcrypt-cost=4']
      cluster = await startProcessCluster({ programs: [program, program, program], flags })
      const setup = ['user add root:secret', 'user grant-role root root', 'user add ci:secret']
      const grants = ['locks', 'ci', 'apps'].map(
        (name) => `role grant-permission ci readwrite /${name}/ --prefix`,
      )
      const rest = ['user grant-role ci ci', 'put /apps/other/key {}', 'auth enable']
      for (const line of [...setup, 'role add ci', ...grants, ...rest]) await tsctl.ok(line)
    })
    afterAll(() => cluster?.[Symbol.asyncDispose]())

    // The tests run in this order, and the last two each stop a member.
    test('the job applies the files, reports, saves a snapshot and cleans up', expectSuccess)

    test('the job keeps the registration of a running program, and succeeds', async () => {
      await tsctl.ok('put /apps/shop/instance {} --ttl 1h')
      expect((await runJob()).log).toMatch(/^0\n/)
      expect(await tsctl.ok('del /apps/shop/instance')).toBe('1\n')
    })

    test.each<[string, JobChanges, RegExp]>([
      ['a bad number', { mail: cart.replace('3', '1') }, /^7\n.*mail\.json.*not meet --require/s],
      ['broken JSON', { mail: '{"owner": "ann",' }, /^7\n.*mail\.json is not valid JSON/s],
      [
        'a wrong password',
        { env: { ETCDCTL_PASSWORD: 'wrong' } },
        /^2\n(?!.*healthy).*authentication failed/s,
      ],
      ['an unset variable', { env: { APP: undefined } }, /^[12]\n.*APP: parameter/s],
    ])('the job fails with %s, and changes nothing', async (_, changes, reason) => {
      const { log, fileOf } = await runJob(changes)
      expect(log).toMatch(reason)
      expect(await readKeys()).toBe(deployed)
      expect(['summary.md', 'shop.db'].map(fileOf).filter(existsSync)).toEqual([])
    })

    test('only the snapshot needs the role root', async () => {
      const { log, fileOf } = await runJob({ env: { ETCDCTL_USER: 'ci' } })
      expect(log).toMatch(/^[^0].*role root/s)
      expect(readFileSync(fileOf('summary.md'), 'utf8')).toBe(summary)
    })

    test('the job works while the member of its first endpoint is down', async () => {
      await cluster.members[0]?.stop('SIGTERM')
      await expectSuccess()
    })

    test('the job fails without a quorum', async () => {
      await cluster.members[1]?.stop('SIGKILL')
      const shortTimeouts = { ETCDCTL_COMMAND_TIMEOUT: '1s', ETCDCTL_DIAL_TIMEOUT: '1s' }
      const { log } = await runJob({ wait: '1s', env: shortTimeouts })
      expect(log).toMatch(/^7\n.*not available after 1s: .*no (quorum|leader)/s)
    })
  })
}
