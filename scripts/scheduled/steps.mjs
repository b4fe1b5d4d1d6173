// This module defines the steps of the scheduled run. docs/internals/scripts.md describes them.
import path from 'node:path'
import { builtExecutable, hostTarget } from '../../packaging/targets.mjs'
import { ensureEtcd, ensureKine, etcdReleases } from './servers.mjs'

const npmRun = (script, ...args) => ['npm', 'run', '--silent', script, '--', ...args.map(String)]

/** Runs the scheduled tier, or those of its files that `args` or the variable USING select. */
const vitest = (args, env = {}) => ({
  argv: ['npx', 'vitest', 'run', '--mode=scheduled', ...args],
  env,
})

/** The seeds of each simulation, in a short and in a full run. */
const seedCounts = {
  cluster: [20, 3000],
  backup: [10, 2000],
  times: [10, 1000],
  mirror: [20, 2000],
  leases: [200, 5000],
  renewals: [50, 2000],
  failover: [50, 2000],
}

/**
 * @param {{ seed: string, isShort: boolean, serversDir: string }} options
 * @returns {import('./run-steps.mjs').Step[]}
 */
export function defineSteps({ seed, isShort, serversDir }) {
  const sized = (short, full) => (isShort ? short : full)
  const etcdDir = (minor) => ensureEtcd(serversDir, etcdReleases[minor])
  const withEtcd = (minor, commands) =>
    commands.map((command) => ({ ...command, programsDir: etcdDir(minor) }))
  const seeded = (name, count, ...args) => ({
    argv: npmRun('sim', name, '--seed', seed, '--seeds', count, ...args),
  })
  const drills = (minor) => {
    const etcdOf = (other) => path.join(etcdDir(other), 'etcd')
    const otherRelease = {
      3.5: () => ['--upgrade-to', etcdOf('3.6')],
      3.6: () => ['--downgrade-to', etcdOf('3.5')],
      3.7: () => ['--downgrade-to', etcdOf('3.6')],
    }[minor]
    return withEtcd(minor, [
      seeded('salvage', sized(5, 300)),
      seeded('stopped-member', 1, ...sized(['--kind', 'torn'], otherRelease())),
      seeded('recovery', ...sized([1, '--no-guides'], [48])),
    ])
  }
  const minors = Object.keys(etcdReleases)
  const newest = minors.at(-1)

  return [
    { name: 'suite', prepare: () => [vitest(sized(['.scheduled.test.ts'], []))] },
    ...minors.map((minor) => ({
      name: `etcd-${minor}`,
      prepare: () =>
        withEtcd(minor, [
          vitest(sized(['test/conformance/', 'test/simulation/'], []), { USING: 'etcd' }),
        ]),
    })),
    {
      name: 'executable',
      prepare: () => [
        { argv: npmRun('build:binary') },
        vitest(sized(['test/conformance/runtimes/'], []), {
          USING: 'program',
          TSCTL_BINARY: builtExecutable(hostTarget()),
        }),
      ],
    },
    {
      name: 'kine',
      prepare: () => [{ ...vitest([], { USING: 'kine' }), programsDir: ensureKine(serversDir) }],
    },
    { name: 'drills', prepare: () => sized([newest], minors).flatMap(drills) },
    {
      name: 'simulations',
      prepare: () =>
        Object.entries(seedCounts).map(([name, counts]) => seeded(name, sized(...counts))),
    },
    {
      name: 'secrets',
      prepare: () => [
        vitest(['test/cli/secrets/commands'], sized({ SEED: seed }, { SECRETS: 'all' })),
      ],
    },
    {
      name: 'install',
      prepare: () => [{ argv: npmRun('check:install', ...sized([], ['--runtimes'])) }],
    },
    {
      name: 'benchmark',
      prepare: () => withEtcd(newest, [{ argv: npmRun('bench', ...sized(['start', 'puts'], [])) }]),
      // A shared machine can miss a goal, so the benchmark fails only if it cannot measure.
      notable: /: MISSED$|SKIPPED/,
    },
  ]
}
