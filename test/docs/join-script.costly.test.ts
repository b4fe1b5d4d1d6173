// Grows a cluster with the script of the maintenance guide, and with concurrent runs of
// `member add --if-absent`.
import { spawn } from 'node:child_process'
import { once } from 'node:events'
import { readFileSync } from 'node:fs'
import { createInterface } from 'node:readline'
import { describe, expect, test } from 'vitest'
import { createTsctl } from '../support/cli/tsctl.js'
import { readCodeBlocks } from '../support/code-blocks.js'
import { programCommand } from '../support/programs/program.js'
import { needsBash } from '../support/programs/system-programs.js'
import { type ClusterMember, startProcessCluster } from '../support/servers/cluster.js'
import { needsEtcdIf } from '../support/servers/real-etcd.js'

const guide = 'docs/guides/cluster-maintenance.md'
const [script = '', gate = ''] = readCodeBlocks(guide, 'Join a member from a script', 'sh')
const [definitions, body = ''] = script.trim().split('\n\n')
const steps = body.split('\n')

/** Converts the lines of an environment file to the flags with the same meaning. */
const flagsOf = (settings: string): string[] =>
  [...settings.matchAll(/^ETCD_(\w+)="(.*)"$/gm)].map(
    ([, name = '', value]) => `--${name.toLowerCase().replaceAll('_', '-')}=${value}`,
  )

/** Runs `lines` as on the machine of `member`. Like systemd, it starts only a stopped member. */
async function runScript(lines: readonly string[], member: ClusterMember, endpoint: string) {
  const file = `${member.dataDir}.env`
  const shims = [`tsctl() { ${programCommand()} "$@"; }`, 'systemctl() { echo "systemctl $*"; }']
  const text = [...shims, definitions, ...lines].join('\n').replace('/etc/default/etcd-join', file)
  const env = { PATH: process.env.PATH, ETCDCTL_ENDPOINTS: endpoint }
  const child = spawn('sh', ['-c', text, 'join.sh', member.name, member.peerUrl], { env })
  let started: Promise<void> | undefined
  createInterface({ input: child.stdout }).on('line', (line) => {
    if (line === 'systemctl start etcd' && !member.isRunning)
      started = member.start(flagsOf(readFileSync(file, 'utf8')))
  })
  const [stderr, [code, signal]] = await Promise.all([child.stderr.toArray(), once(child, 'close')])
  await started
  return { end: signal ?? code, stderr: stderr.join('') }
}

for (const program of ['tsctl', 'etcd'] as const) {
  describe(`on ${program}`, needsEtcdIf(program === 'etcd'), () => {
    const options = { ...needsBash, timeout: 300_000 }

    test('the script can be killed after each step and run again', options, async () => {
      await using cluster = await startProcessCluster({ programs: [program] })
      const [endpoint = ''] = cluster.endpoints
      const tsctl = createTsctl({ server: endpoint })
      await tsctl('put k v')
      for (const size of [2, 3]) {
        expect(await tsctl.summary('status --timeout=1m --count=3')).toMatch(/^7/)
        const member = await cluster.newMember(program)
        const ids = new Set<string>()
        const killed = steps.map((_, index) => steps.toSpliced(index + 1, 0, 'kill -9 $$'))
        for (const lines of [...killed, size === 3 ? [...steps, gate] : steps]) {
          const { end, stderr } = await runScript(lines, member, endpoint)
          expect(end, stderr).toBe(killed.includes(lines) ? 'SIGKILL' : 0)
          ids.add(await tsctl.summary('member list --columns=id'))
        }
        expect(ids.size).toBe(1)
        expect(await createTsctl({ server: member }).summary('get k')).toBe('0 | k\nv')
      }
      expect(await tsctl.summary('member list --columns=isLearner')).toBe('0 | false\nfalse\nfalse')

      // A member that is down does not keep another one from starting.
      const [, second, third] = cluster.members
      await third?.stop()
      expect(second && (await runScript(steps, second, endpoint)).end).toBe(0)
    })

    test.each(['learner', 'voter'])('racing runs add one %s', options, async (role) => {
      await using cluster = await startProcessCluster({ programs: [program] })
      const [endpoint = ''] = cluster.endpoints
      const tsctl = createTsctl({ server: endpoint })
      const member = await cluster.newMember(program)
      const args = ['member', 'add', 'm2', `--peer-urls=${member.peerUrl}`, '--if-absent']
      const add = () =>
        tsctl.summary(args, `--learner=${role === 'learner'}`, '--command-timeout=10s')
      const results = [...(await Promise.all([add(), add(), add()])), await add()]
      const distinct = new Set(results.map((text) => text.replace('already ', '')))
      expect([...distinct]).toEqual([expect.stringMatching(/^0 \| Member/)])
      await member.start(flagsOf(results.at(-1) ?? ''))
      expect(await tsctl.summary('status --wait=1m --count=2 --count-only')).toMatch(/^0 \| 2/)
    })
  })
}
