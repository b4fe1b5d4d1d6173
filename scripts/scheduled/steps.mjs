// This module defines the steps of the scheduled run. docs/internals/scripts.md describes them.
import path from 'node:path'
import { builtExecutable, hostTarget } from '../../packaging/targets.mjs'
import { findDockerProblem } from './docker.mjs'
import {
  ensureBenchmarkTool,
  ensureEtcd,
  ensureGoWriter,
  ensureKine,
  ensureKubernetes,
  ensureWindowsNode,
  etcdReleases,
} from './servers.mjs'
import { findWineProblem } from './wine.mjs'

const npmRun = (script, ...args) => ['npm', 'run', '--silent', script, '--', ...args.map(String)]

/** Runs the scheduled tier, or those of its files that `args` or the variable USING select. */
const vitest = (args, env = {}) => ({
  argv: ['npx', 'vitest', 'run', '--mode=scheduled', ...args],
  env,
})

/** @type {(name: string, ...args: (string | number)[]) => import('./run-steps.mjs').Command} */
const script = (name, ...args) => ({
  argv: ['npx', 'tsx', `scripts/${name}.ts`, ...args.map(String)],
})

/** The flags of each build. The default comes last, so that it remains for the benchmark. */
const executableBuilds = {
  'executable-hardened': ['--aot-harden'],
  'executable-bytecode': ['--bytecode'],
  executable: [],
}

/** The seeds of each simulation, in a short and in a full run. */
const seedCounts = {
  cluster: [20, 3000],
  backup: [10, 2000],
  times: [10, 1000],
  mirror: [20, 2000],
  leases: [200, 5000],
  renewals: [50, 2000],
  failover: [50, 2000],
  watch: [50, 2000],
}

/**
 * @param {{ seed: string, isShort: boolean, serversDir: string }} options
 * @returns {import('./run-steps.mjs').Step[]}
 */
export function defineSteps({ seed, isShort, serversDir }) {
  const sized = (short, full) => (isShort ? short : full)
  const etcdDir = (minor) => ensureEtcd(serversDir, etcdReleases[minor])
  const withEtcd = (minor, commands, ...otherDirs) => {
    const programsDir = [etcdDir(minor), ...otherDirs].join(path.delimiter)
    return commands.map((command) => ({ ...command, programsDir }))
  }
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
  const sample = sized({ SAMPLE: '1', SEED: seed }, {})
  const minors = Object.keys(etcdReleases)
  const newest = minors.at(-1)
  const chaos = (name, ...args) => script(`chaos/${name}`, '--seed', seed, ...args)
  const servers = sized(['tsctl'], ['tsctl', 'etcd'])

  return [
    { name: 'suite', prepare: () => [vitest(sized(['.scheduled.test.ts'], []), sample)] },
    ...minors.map((minor) => ({
      name: `etcd-${minor}`,
      prepare: () =>
        withEtcd(minor, [
          vitest(sized(['test/conformance/', 'test/simulation/'], []), {
            USING: 'etcd',
            ...sample,
          }),
        ]),
    })),
    ...Object.entries(executableBuilds).map(([name, flags]) => ({
      name,
      prepare: () => [
        { argv: npmRun('build:binary', ...flags) },
        vitest(sized(['test/conformance/runtimes/'], []), {
          USING: 'program',
          TSCTL_BINARY: builtExecutable(hostTarget()),
        }),
      ],
    })),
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
      name: 'containers',
      findSkipReason: findDockerProblem,
      prepare: () => [script('check/containers')],
    },
    {
      name: 'wine',
      findSkipReason: findWineProblem,
      prepare: () => [{ argv: npmRun('check:wine', ensureWindowsNode(serversDir)) }],
    },
    {
      name: 'bare-machine',
      prepare: () => [
        {
          argv: [
            '.ci/as-new-user',
            'node',
            'scripts/check/bare-machine.mjs',
            ...npmRun('test:all'),
          ],
        },
      ],
    },
    {
      name: 'chaos',
      prepare: () =>
        withEtcd(newest, [
          chaos('cluster', '--rounds', sized(5, 200)),
          script('chaos/rolling-restarts', '--rounds', sized(1, 20)),
          chaos('lock', '--rounds', sized(1, 20)),
          ...servers.flatMap((server) => [
            chaos('client', '--program', server, '--rounds', sized(2, 100)),
            chaos('backup', '--program', server, '--writes', sized(500, 10_000)),
          ]),
          chaos('mirror', ...(isShort ? ['--rounds', 1] : ['--other-etcd', etcdDir(minors[0])])),
        ]),
    },
    {
      name: 'go-client',
      prepare: () => {
        const programsDir = ensureGoWriter(serversDir)
        const writes = { ...script('chaos/go-client', '--rounds', sized(1, 10)), programsDir }
        return [
          writes,
          { argv: npmRun('build:binary') },
          { ...writes, env: { TSCTL_BINARY: builtExecutable(hostTarget()) } },
        ]
      },
    },
    {
      name: 'diagnosis',
      prepare: () =>
        withEtcd(newest, [
          ...servers.map((server) =>
            script('check/situations', server, '--busy', ...sized(['full of history'], [])),
          ),
          script('check/health', 'faults', '--seed', seed, ...sized(['own cluster'], [])),
          script('check/top', 'disk'),
          ...sized(
            [],
            [script('check/health', 'churn', '--seed', seed), script('check/top', 'flood')],
          ),
        ]),
    },
    {
      name: 'limits',
      prepare: () => [script('check/limits', ...sized(['--only', 'descriptors'], []))],
    },
    {
      name: 'last-release',
      prepare: () => [
        { argv: npmRun('build:binary') },
        script('check/released-examples'),
        ...withEtcd(newest, [script('check/failover', '--rounds', sized(1, 3))]),
      ],
    },
    {
      name: 'kubernetes',
      prepare: () => {
        const commands = [script('check/kubernetes-drill'), script('check/kubernetes-move')]
        return withEtcd(newest, commands, ensureKubernetes(serversDir))
      },
    },
    {
      name: 'benchmark',
      prepare: () =>
        isShort
          ? withEtcd(newest, [{ argv: npmRun('bench', 'start', 'puts') }])
          : withEtcd(newest, [{ argv: npmRun('bench') }], ensureBenchmarkTool(serversDir)),
      // A shared machine can miss a goal, so the benchmark fails only if it cannot measure.
      notable: /: MISSED$|SKIPPED/,
    },
  ]
}
