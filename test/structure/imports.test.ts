// Checks the import rules that docs/internals/architecture.md describes. Each rule is a function
// from source files to violations, so that the rules themselves can be tested on files that break
// them.
import { describe, expect, test } from 'vitest'
import { handwrittenTypeScript, importsOf, type SourceFile } from './source-files.js'

/** The folders of src/, each with the other folders that it may import. */
const layers: Readonly<Record<string, readonly string[]>> = {
  cli: ['sdk', 'data', 'health', 'connection', 'server', 'storage', 'protocol', 'platform'],
  sdk: ['data', 'health', 'connection', 'server', 'storage', 'protocol', 'platform'],
  data: ['health', 'connection', 'storage', 'protocol', 'platform'],
  health: ['connection', 'protocol', 'platform'],
  connection: ['protocol', 'platform'],
  server: ['storage', 'protocol', 'platform'],
  storage: ['protocol', 'platform'],
  protocol: ['platform'],
  platform: [],
}

interface FinerRule {
  /** Matches the importing file, relative to src/. */
  readonly from: RegExp
  /** Matches the imported file, relative to src/, or the name of a built-in module. */
  readonly forbidden: RegExp
  readonly reason: string
}

const finerRules: readonly FinerRule[] = [
  {
    from: /^server\/raft\//,
    forbidden: /^(?!server\/raft\/|protocol\/etcd\/(gen\/raft|quorum-size)\.ts|node:assert)/,
    reason: 'the Raft core has no I/O, clock or randomness',
  },
  {
    from: /^cli\/output\//,
    forbidden: /^((health|connection|server|sdk|protocol\/grpc)\/|cli\/(?!output\/|errors\.ts))/,
    reason: 'an output format is a pure function',
  },
  {
    from: /^protocol\/grpc\//,
    forbidden: /^protocol\/etcd\//,
    reason: 'gRPC knows nothing of etcd',
  },
  {
    from: /^protocol\/etcd\//,
    forbidden: /^protocol\/grpc\//,
    reason: 'the messages do not depend on the transport',
  },
  {
    from: /^(?!cli\/fast-path\/|cli\/executable\.ts)/,
    forbidden: /^cli\/fast-path\//,
    reason: 'only an entry point imports the fast path',
  },
  {
    from: /^cli\/command-line\//,
    forbidden: /^cli\/(runtime|help)\//,
    reason: 'a line is decided before anything runs',
  },
  {
    from: /^cli\/(command-line|runtime|advice|help|fast-path)\//,
    forbidden: /^cli\/(commands|ui)\//,
    reason: 'shared code depends on no command',
  },
  {
    from: /^(?!cli\/(advice\/|main\.ts|error-report\.ts|runtime\/agents\/agent-log|ui\/|commands\/(doctor|top)\b))/,
    forbidden: /^cli\/advice\//,
    reason: 'advice can be deleted, so a command reaches it through `ctx.advise()`',
  },
  {
    from: /^cli\/(?!commands\/(server|run)\b)/,
    forbidden: /^server\//,
    reason: 'only `server` and `run` start a member',
  },
  {
    from: /^cli\/commands\//,
    forbidden: /^protocol\/grpc\//,
    reason: 'a command uses the connection layer',
  },
  {
    from: /^cli\/ui\/web\/(?!assets\.ts)/,
    forbidden:
      /^(?!cli\/ui\/(web|model)\/|cli\/command-line\/arguments\/shell-quote|cli\/output\/(tables\/fitting|text\/numbers)|data\/values\/(json-|invisible)|platform\/(plural|time\/durations|operating-error))/,
    reason: 'the web UI runs in a browser',
  },
  {
    from: /^cli\/ui\/model\//,
    forbidden: /^cli\/ui\/(web|terminal)\//,
    reason: 'both user interfaces share the model',
  },
  {
    from: /^sdk\/client\//,
    forbidden: /^(server|storage|sdk\/test-server)\//,
    reason: 'the client library contains no server',
  },
  {
    from: /^storage\/(?!apply\/)/,
    forbidden: /^storage\/apply\//,
    reason: 'apply/ combines the stores',
  },
  {
    from: /^storage\/mvcc\//,
    forbidden: /^storage\/(lease|auth)\//,
    reason: 'the stores are independent of each other',
  },
  {
    from: /^storage\/(lease|auth)\//,
    forbidden: /^storage\/mvcc\//,
    reason: 'the stores are independent of each other',
  },
  {
    from: /^server\/membership\//,
    forbidden: /^server\/recovery\//,
    reason: 'recovery is built on membership',
  },
]

/** The files and folders of src/connection/, from the lowest level to the highest. */
const connectionLevels = [
  'connection.ts contracts/ codecs.ts codecs/ errors.ts unnamed-errors.ts seen-revision.ts',
  'channel/ endpoints.ts tls.ts proxy/ abilities.ts kine/ auth/ failure-rules.ts retry.ts',
  'calls.ts guard.ts server-stream.ts',
  'watch/ cluster-position.ts lease/ range/ compare-and-swap.ts fetch-each.ts',
  'concurrency/ diagnosis/ reach-member.ts',
  'connect.ts',
]

/** The imports of src/connection/ that may go to a higher level. */
const upwardImports = [
  // The public option `KeepAliveOptions.life` has this class as its type.
  'connection.ts → lease/lease-expiry.ts',
  // A channel gives up on an endpoint whose diagnosis is permanent. It loads that code lazily.
  'channel/channel.ts → diagnosis/diagnose-failure.ts',
  'channel/channel.ts → diagnosis/probe.ts',
  // `isCertificateRefused()` needs the type of that diagnosis.
  'auth/login.ts → diagnosis/diagnosis.ts',
]

function violatedConnectionOrder(...files: [string, string]): string | undefined {
  if (!files.every((file) => file.startsWith('connection/'))) return undefined
  const names = files.map((file) => file.slice('connection/'.length))
  const [from = -1, to = -1] = names.map((name) =>
    connectionLevels.findIndex((level) => level.split(' ').some((it) => name.startsWith(it))),
  )
  if (from < 0 || to < 0) return 'one of the files has no level in this test'
  const isAllowed = to <= from || upwardImports.includes(names.join(' → '))
  return isAllowed ? undefined : 'the imported file has a higher level in connection/'
}

/** The folders of src/data/, from the lowest level to the highest. */
const dataLevels = [
  'claim s3 kubernetes',
  'snapshot values',
  'documents salvage',
  'access examination',
  'backup',
  'keyspace recovery',
  'mirror',
]

/** Two folders of one level may not import each other either, so none can form a cycle. */
function violatedDataOrder(...files: [string, string]): string | undefined {
  if (!files.every((file) => file.startsWith('data/'))) return undefined
  const folders = files.map((file) => file.split('/')[1])
  const [from = -1, to = -1] = folders.map((folder) =>
    dataLevels.findIndex((level) => level.split(' ').includes(folder)),
  )
  if (from < 0 || to < 0) return 'one of the folders has no level in this test'
  const isAllowed = to < from || folders[0] === folders[1]
  return isAllowed ? undefined : 'the imported folder has no lower level in data/'
}

/** Each package, with the folders of src/ that may import it. */
const packages: Readonly<Record<string, readonly string[]>> = {
  '@aws-sdk/client-s3': ['data/s3'],
  '@aws-sdk/credential-provider-http': ['data/s3'],
  '@aws-sdk/credential-provider-login': ['data/s3'],
  '@aws-sdk/credential-provider-sso': ['data/s3'],
  '@aws-sdk/nested-clients': ['data/s3'],
  '@bufbuild/protobuf': ['protocol/etcd'],
  '@noble/ciphers': ['data/kubernetes'],
  '@smithy/core': ['data/s3'],
  '@smithy/credential-provider-imds': ['data/s3'],
  '@smithy/node-http-handler': ['data/s3'],
  chalk: ['cli/output'],
  'cli-table3': ['cli/output'],
  'crc-32': ['data/snapshot'],
  yauzl: ['data/snapshot'],
  commander: ['cli/command-line', 'cli/help', 'cli/advice', 'cli/commands'],
  diff: ['cli/output'],
  'cross-spawn': ['platform'],
  etcd3: ['connection', 'sdk/test-server'],
  'https-proxy-agent': ['data/s3'],
  ora: ['cli/runtime'],
  preact: ['cli/ui/web'],
  'properties-file': ['data/documents'],
  socks: ['connection'],
  'string-width': ['cli/output'],
  'get-east-asian-width': ['cli/output'],
  vitest: ['sdk/test-server'],
  ws: ['server/http'],
  yaml: ['cli/command-line', 'cli/runtime', 'cli/commands', 'data/documents', 'data/keyspace'],
}

const layerOf = (name: string): string => name.split('/')[0] ?? ''

/** Returns the reason why the file `from` may not import `to`, or undefined if it may. */
function violatedRule(from: string, to: string): string | undefined {
  const target = to.replace(/^src\//, '')
  if (target === to && !to.startsWith('node:')) {
    const folders = packages[to.split('/', to.startsWith('@') ? 2 : 1).join('/')]
    if (folders === undefined) return 'the package is not listed in this test'
    const isAllowed = folders.some((folder) => from.startsWith(`${folder}/`))
    return isAllowed ? undefined : `the package is only for ${folders.join(', ')}`
  }
  const allowedLayers = [layerOf(from), ...(layers[layerOf(from)] ?? [])]
  if (target !== to && !allowedLayers.includes(layerOf(target))) {
    return `${layerOf(from)} may not import ${layerOf(target)}`
  }
  const rule = finerRules.find((it) => it.from.test(from) && it.forbidden.test(target))
  return rule?.reason ?? violatedConnectionOrder(from, target) ?? violatedDataOrder(from, target)
}

function importViolations(file: SourceFile): string[] {
  return importsOf(file).flatMap((to) => {
    const reason = violatedRule(file.name.replace(/^src\//, ''), to)
    return reason === undefined ? [] : [`${file.name} imports ${to}: ${reason}`]
  })
}

/** Returns each import cycle once. */
function findCycles(files: readonly SourceFile[]): string[] {
  const edges = new Map(files.map((file) => [file.name, importsOf(file)]))
  const cycles: string[] = []
  const finished = new Set<string>()
  const visit = (name: string, trail: readonly string[]): void => {
    if (finished.has(name)) return
    if (trail.includes(name)) {
      cycles.push([...trail.slice(trail.indexOf(name)), name].join(' → '))
      return
    }
    for (const to of edges.get(name) ?? []) visit(to, [...trail, name])
    finished.add(name)
  }
  for (const name of edges.keys()) visit(name, [])
  return cycles
}

const isSource = ({ name }: SourceFile): boolean => name.startsWith('src/')

test('every import follows the rules', () => {
  expect(handwrittenTypeScript.filter(isSource).flatMap(importViolations)).toEqual([])
})

test('there are no import cycles', () => {
  expect(findCycles(handwrittenTypeScript)).toEqual([])
})

describe('the checks', () => {
  test.each([
    ['src/server/a.ts', "import { x } from '../connection/connect.js'"],
    ['src/connection/a.ts', "import { x } from '../health/cluster-view.js'"],
    ['src/connection/calls.ts', "import { x } from './lease/a.js'"],
    ['src/connection/connection.ts', "import type { X } from './watch/a.js'"],
    ['src/connection/a.ts', "import { x } from './errors.js'"],
    ['src/data/snapshot/a.ts', "import { x } from '../salvage/a.js'"],
    ['src/data/access/a.ts', "import type { X } from '../keyspace/a.js'"],
    ['src/data/values/a.ts', "const x = await import('../snapshot/a.js')"],
    ['src/data/new/a.ts', "import { x } from '../claim/a.js'"],
    ['src/cli/command-line/a.ts', "import type { X } from '../runtime/a.js'"],
    ['src/cli/runtime/a.ts', "import { x } from '../commands/get.js'"],
    ['src/cli/commands/get.ts', "const x = await import('../advice/a.js')"],
    ['src/health/a.ts', "import { x } from '../data/backup/a.js'"],
    ['src/storage/a.ts', "export { x } from '../server/node.js'"],
    ['src/server/raft/a.ts', "import type { Clock } from '../../platform/clock.js'"],
    ['src/server/raft/a.ts', "import fs from 'node:fs'"],
    ['src/cli/output/a.ts', "import type { C } from '../../connection/c.js'"],
    ['src/protocol/grpc/a.ts', "const x = await import('../etcd/version.js')"],
    ['src/cli/main.ts', "import { x } from './fast-path/start.js'"],
    ['src/cli/commands/get.ts', "import '../../server/server.js'"],
    ['src/server/a.ts', "import { KV } from 'etcd3/lib/rpc.js'"],
    ['src/server/a.ts', "import left from 'left-pad'"],
  ])('reject in %s: %s', (name, text) => {
    expect(importViolations({ name, text })).toHaveLength(1)
  })

  test.each([
    ['src/server/raft/a.ts', "import { x } from './b.js'"],
    ['src/server/raft/a.ts', "import { x } from '../../protocol/etcd/gen/raft.js'"],
    ['src/server/raft/a.ts', "// import fs from 'node:fs'"],
    ['src/data/salvage/a.ts', "import { x } from '../snapshot/a.js'"],
    ['src/data/snapshot/file/a.ts', "import { x } from '../keys/a.js'"],
    ['src/cli/commands/server.ts', "import '../../server/server.js'"],
  ])('accept in %s: %s', (name, text) => {
    expect(importViolations({ name, text })).toEqual([])
  })

  test('find a cycle through static, type-only and lazy imports', () => {
    const files = [
      { name: 'src/a.ts', text: "import { b } from './b.js'" },
      { name: 'src/b.ts', text: "import type { c } from './c.js'" },
      { name: 'src/c.ts', text: "const a = await import('./a.js')" },
      { name: 'src/d.ts', text: "import { a } from './a.js'" },
    ]
    expect(findCycles(files)).toEqual(['src/a.ts → src/b.ts → src/c.ts → src/a.ts'])
  })
})
