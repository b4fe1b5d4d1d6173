// This test pairs the commands that have a source or a destination with the kinds of location. The
// scheduled tier has every pair. Each gives the data of that location, or is refused without a
// write to any cluster. Every state has one key under /app, which shows which state a command has
// read:
//
//     cluster    earlier       now
//     here       /app/past     /app/present     the current cluster, which has a backup and files
//     there      /app/former   /app/remote
import { readFile, rm, writeFile } from 'node:fs/promises'
import path from 'node:path'
import { afterAll, beforeAll, describe, expect, test } from 'vitest'
import { collectFlags } from '../../../../src/cli/command-line/resolve-command.js'
import { registry } from '../../../../src/cli/commands/registry.js'
import { openMoment } from '../../../../src/data/keyspace/backups/backup-moment.js'
import { systemFiles } from '../../../../src/platform/files/files.js'
import { systemClock } from '../../../../src/platform/time/clock.js'
import { prefixRange } from '../../../../src/protocol/etcd/key-range.js'
import {
  type BackedUpCluster,
  startBackedUpCluster,
} from '../../../support/backups/backed-up-cluster.js'
import { liveRun } from '../../../support/cli/live-run.js'
import { createTsctl } from '../../../support/cli/tsctl.js'
import { type ContextsFixture, withContexts } from '../../../support/cli/with-contexts.js'
import { repetitions } from '../../../support/runner/repetitions.js'
import { eventually } from '../../../support/servers/cluster.js'

type State = 'past' | 'present' | 'former' | 'remote'
type Kind = 'live' | 'revision' | 'time' | 'snapshot' | 'member' | 'export' | 'backup' | 'invalid'

interface Sample {
  /** The argument. Words in capitals stand for values that are known only after the setup. */
  readonly text: string
  readonly kind: Kind
  readonly state?: State
  readonly guard?: 'read-only' | 'protected'
}

const samples: readonly Sample[] = [
  { text: 'here', kind: 'live', state: 'present' },
  { text: 'ALIAS', kind: 'live', state: 'present' },
  { text: 'there', kind: 'live', state: 'remote' },
  { text: 'viewer', kind: 'live', state: 'remote', guard: 'read-only' },
  { text: 'guarded', kind: 'live', state: 'remote', guard: 'protected' },
  { text: 'URL', kind: 'live', state: 'remote' },
  ...['2', '@2', 'here@2', 'ALIAS@2'].map((text) => sample(text, 'revision', 'past')),
  ...['there@2', 'viewer@2', 'guarded@2', 'URL@2'].map((text) =>
    sample(text, 'revision', 'former'),
  ),
  ...['TIME', '@TIME', 'here@TIME'].map((text) => sample(text, 'time', 'past')),
  // These have no backup, so they cannot be read by time.
  ...['ALIAS', 'there', 'viewer', 'guarded', 'URL'].map((text) =>
    sample(`${text}@TIME`, 'invalid'),
  ),
  sample('DIR/snapshot.db', 'snapshot', 'past'),
  sample('DIR/member', 'member', 'past'),
  sample('DIR/export.jsonl', 'export', 'past'),
  sample('DIR/backup@TIME', 'backup', 'past'),
  ...['DIR/missing', 'unknown', 'there@soon'].map((text) => sample(text, 'invalid')),
]

/** One notation of each location. */
const commonSamples = samples.filter(
  (it) =>
    it ===
    samples.find(
      ({ kind, state, guard }) => it.kind === kind && it.state === state && it.guard === guard,
    ),
)

/** Returns every `stride`th of the common samples, beginning at `offset`. */
const everyNth = ({ stride, offset }: { stride: number; offset: number }): Sample[] =>
  commonSamples.filter((_, at) => at % stride === offset % stride)

/**
 * Returns the samples of a reader. `get` takes every notation. The other readers share the
 * locations among them, and each has at least one that it accepts and one that it refuses.
 */
function samplesOfReader(name: string, { accepts }: Reader): readonly Sample[] {
  if (name === 'get --from') return samples
  const share = everyNth({ stride: 6, offset: Object.keys(readers).indexOf(name) })
  const missing = [true, false].flatMap((isAccepted) => {
    const matches = (it: Sample): boolean => accepts(it) === isAccepted
    return share.some(matches) ? [] : commonSamples.filter(matches).slice(0, 1)
  })
  return repetitions({ always: [...share, ...missing], all: samples })
}

/** Returns the samples of a writer. `copy` takes every location, and the others share them. */
function samplesOfWriter(name: string): readonly Sample[] {
  const share = everyNth({ stride: 4, offset: Object.keys(writers).indexOf(name) })
  const guarded = samples.filter((it) => it.guard === 'protected' && !share.includes(it))
  const always = name === 'copy --to' ? commonSamples : [...share, ...guarded]
  return repetitions({ always, all: samples })
}

function sample(text: string, kind: Kind, state?: State): Sample {
  return { text, kind, ...(state && { state }) }
}

let here: BackedUpCluster
let there: BackedUpCluster
let contexts: ContextsFixture
let time = ''

const substitute = (arg: string): string =>
  arg
    .replace('ALIAS', `http://${here.endpoint}/`)
    .replace('URL', `http://${there.endpoint}`)
    .replace('TIME', time)
    .replace('DIR', () => here.dir)

const toArgs = (line: string): string[] => line.split(' ').map(substitute)

const tsctl = createTsctl(() => ({ env: contexts.env }))
const runLine = (line: string, after: readonly string[] = []) =>
  tsctl(toArgs(line), after.map(substitute))

async function listKeys({ connection }: BackedUpCluster, prefix: string): Promise<string> {
  const { kvs } = await connection.kv.range(prefixRange(Buffer.from(prefix)))
  return kvs.map(({ key }) => key).join()
}

async function setState(cluster: BackedUpCluster, state: State): Promise<void> {
  await cluster.delete('\0', '\0')
  await cluster.put(`/app/${state}`, state)
}

const revisions = () => Promise.all([here.revision(), there.revision()])

beforeAll(async () => {
  here = await startBackedUpCluster()
  there = await startBackedUpCluster()
  contexts = await withContexts(`current: here
contexts:
  here: { endpoints: ['${here.endpoint}'], backup: '${here.folder}' }
  there: { endpoints: ['${there.endpoint}'] }
  viewer: { endpoints: ['${there.endpoint}'], readOnly: true }
  guarded: { endpoints: ['${there.endpoint}'], protect: [/copy/] }
`)
  await setState(here, 'past')
  await setState(there, 'former')
  await here.record(async () => undefined)
  const deps = { files: systemFiles, clock: systemClock, openBucket: () => expect.unreachable() }
  time = new Date((await openMoment(deps, { path: here.folder })).time ?? 0).toISOString()
  await runLine('snapshot save DIR/snapshot.db')
  await runLine('snapshot restore DIR/snapshot.db --data-dir DIR/member')
  await writeFile(path.join(here.dir, 'export.jsonl'), (await runLine('export /app')).stdout)
  await setState(here, 'present')
  await setState(there, 'remote')
})
afterAll(async () => {
  contexts[Symbol.dispose]()
  await Promise.all([here[Symbol.asyncDispose](), there[Symbol.asyncDispose]()])
})

interface Reader {
  /** The command line, to which the location is appended. */
  readonly line: string
  /** The arguments that follow the location. */
  readonly after?: readonly string[]
  accepts(sample: Sample): boolean
  /** Returns a text with the keys that were read. By default, it is the standard output. */
  readBack?(stdout: string): Promise<string>
  /** Set if the output is the same for every state. */
  readonly prints?: RegExp
}

const kinds =
  (...accepted: Kind[]) =>
  ({ kind }: Sample): boolean =>
    accepted.includes(kind)
const isValid = ({ kind }: Sample): boolean => kind !== 'invalid'

/** Returns the keys that a command has written under `prefix`, and restores the cluster. */
async function takeWritten(prefix: string): Promise<string> {
  const keys = await listKeys(here, prefix)
  await setState(here, 'present')
  return keys
}

async function takeSaved(): Promise<string> {
  const { stdout } = await runLine('ls /app --from DIR/saved')
  await rm(path.join(here.dir, 'saved'), { recursive: true })
  return stdout
}

const readers: Readonly<Record<string, Reader>> = {
  'get --from': { line: 'get /app/ --prefix --from', accepts: isValid },
  'ls --from': { line: 'ls /app --from', accepts: isValid },
  'du --from': { line: 'du /app --from', accepts: isValid },
  'find --from': { line: 'find /app --from', accepts: isValid },
  'env --from': {
    line: 'env /app --from',
    after: ['--', 'sh', '-c', 'env >"$0"', 'DIR/variables'],
    accepts: isValid,
    readBack: () => readFile(path.join(here.dir, 'variables'), 'utf8'),
  },
  'export --from': { line: 'export /app --from', accepts: isValid },
  'diff --from': { line: 'diff /app /none --from', accepts: isValid },
  'diff --to': { line: 'diff /none /app --to', accepts: isValid },
  'history --from': {
    line: 'history /app/ -w jsonl --from',
    accepts: (sample) => isValid(sample) && sample.kind !== 'export',
    readBack: async (stdout) => stdout.trim().split('\n').at(-1) ?? '',
  },
  'copy --from': {
    line: 'copy /app /copy --from',
    accepts: isValid,
    readBack: () => takeWritten('/copy/'),
  },
  'rollback --from': {
    line: 'rollback /app --prune --yes --from',
    accepts: isValid,
    readBack: () => takeWritten('/app/'),
  },
  'import <file>': {
    line: 'import --to-prefix /copy',
    accepts: kinds('export'),
    readBack: () => takeWritten('/copy/'),
  },
  'snapshot save --from': {
    line: 'snapshot save DIR/saved --yes --from',
    accepts: (sample) =>
      kinds('time', 'snapshot', 'member', 'backup')(sample) || isInBackup(sample),
    readBack: takeSaved,
  },
  'snapshot restore <filename>': {
    line: 'snapshot restore --data-dir DIR/saved',
    accepts: kinds('snapshot', 'backup'),
    readBack: takeSaved,
  },
  'auth export --from': {
    line: 'auth export --from',
    accepts: (sample) =>
      kinds('live', 'time', 'snapshot', 'member', 'backup')(sample) || isInBackup(sample),
    prints: /enabled: false/,
  },
  'top --from': {
    line: 'top --from',
    accepts: (sample) =>
      kinds('time', 'backup')(sample) || isInBackup(sample) || sample.text === 'here',
    prints: /./,
  },
  'doctor --from': {
    line: 'doctor --from',
    accepts: kinds('live', 'revision', 'time', 'snapshot', 'member'),
    prints: /ok/,
  },
}

/** Returns whether a command that reads only files finds a revision in the context's backup. */
const isInBackup = ({ text }: Sample): boolean => ['2', '@2', 'here@2'].includes(text)

const statesIn = (text: string): string[] => [
  ...new Set(text.match(/\b(past|present|former|remote)\b/g)),
]

describe.each(Object.entries(readers))('%s', (name, reader) => {
  const { line, accepts, readBack, prints } = reader
  test.each(samplesOfReader(name, reader))('$text', async (sample) => {
    const before = await revisions()
    const { code, stdout, stderr } = await runLine(`${line} ${sample.text}`, reader.after)
    const after = await revisions()
    expect(code === 0, stderr).toBe(accepts(sample))
    if (code !== 0) return expect(after).toEqual(before)
    expect(after[1]).toBe(before[1])
    if (prints !== undefined) return expect(stdout).toMatch(prints)
    expect(statesIn((await readBack?.(stdout)) ?? stdout)).toEqual([sample.state])
  })
})

const uiSamples = repetitions<readonly Sample[]>({
  always: everyNth({ stride: 5, offset: 0 }),
  all: samples,
})

test.each(uiSamples)('ui --from $text', async (sample) => {
  const ui = liveRun(toArgs(`ui --no-open --from ${sample.text}`), contexts.env)
  const hasStarted = await ui.waitForOutput(/#token=\S+/).then(
    () => true,
    () => false,
  )
  if (!hasStarted) return expect([await ui.code, sample.kind]).toEqual([1, 'invalid'])
  const [, origin, token = ''] = /(\S+)\/#token=(\S+)/.exec(ui.stdout()) ?? []
  const headers = { 'x-tsctl-token': token, 'content-type': 'application/json' }
  const call = (name: string, params: object) =>
    fetch(`${origin}/ask/${name}`, { method: 'POST', headers, body: JSON.stringify(params) })
  const { at, error } = JSON.parse(await (await call('start', {})).text())
  const names = error ? '' : await (await call('names', { prefix: '/app/', at })).text()
  ui.interrupt()
  await ui.code
  expect(statesIn(names)).toEqual(sample.state ? [sample.state] : [])
})

/** Each command writes /copy/present, unless it needs a mirror that exists. */
const writers: Readonly<Record<string, { line: string; needsMirror?: true }>> = {
  'copy --to': { line: 'copy /app /copy --to' },
  'mirror follow --to': { line: 'mirror follow /app /copy --to' },
  'mirror reset --to': { line: 'mirror reset /app /copy --yes --to' },
  'mirror status --to': { line: 'mirror status /copy --to', needsMirror: true },
  'mirror promote --to': { line: 'mirror promote /app /copy --to', needsMirror: true },
}

describe.each(Object.entries(writers))('%s', (name, { line, needsMirror }) => {
  test.each(samplesOfWriter(name))('$text', async ({ text, kind, state, guard }) => {
    const [target, other] = state === 'present' ? [here, there] : [there, here]
    const before = await revisions()
    const otherRevision = await other.revision()
    const command = liveRun(toArgs(`${line} ${text}`), contexts.env)
    // A mirror repeats deletions, so it cannot follow into a protected prefix.
    const isGuarded = guard === 'read-only' || (guard && name === 'mirror follow --to')
    if (kind !== 'live' || isGuarded || needsMirror) {
      expect(await command.code).not.toBe(0)
      if (kind === 'live') expect(command.stderr()).toMatch(/no such mirror|read-only|protects/)
      else expect(command.stderr()).toMatch(/the destination must be|neither a revision/)
      return expect(await revisions()).toEqual(before)
    }
    if (name === 'mirror follow --to') {
      await eventually('the copy', async () => (await listKeys(target, '/copy/')) || undefined)
      command.interrupt()
    }
    expect(await command.code, command.stderr()).toBe(0)
    expect(await listKeys(target, '/copy/')).toBe('/copy/present')
    expect(await other.revision()).toBe(otherRevision)
    await setState(target, state ?? 'remote')
  })
})

// With a destination that it can write, make-mirror runs until its process is killed.
const unwritableSamples = repetitions<readonly Sample[]>({
  always: commonSamples,
  all: samples,
}).filter(({ kind, guard }) => kind !== 'live' || guard === 'read-only')

test.each(unwritableSamples)('make-mirror $text is refused', async ({ text }) => {
  const before = await revisions()
  expect((await runLine(`make-mirror --prefix /app --dest-prefix /copy ${text}`)).code).not.toBe(0)
  expect(await revisions()).toEqual(before)
})

test('every command with --from or --to is tested', async () => {
  const found: string[] = []
  for (const { name, load } of registry) {
    const node = await load()
    const commands =
      node.kind === 'command'
        ? [[name, node] as const]
        : Object.entries(node.commands).map(
            ([sub, { command }]) => [`${name} ${sub}`, command] as const,
          )
    for (const [commandName, { declareArgs }] of commands) {
      const flags = collectFlags(declareArgs).filter((flag) => ['from', 'to'].includes(flag.name))
      found.push(...flags.map((flag) => `${commandName} --${flag.name}`))
    }
  }
  // `browse` needs a terminal, and opens its source with the same function as `ui`.
  const tested = [...Object.keys({ ...readers, ...writers }), 'ui --from', 'browse --from']
  const remedy =
    'list each such flag in `readers` or `writers` in ' +
    'test/cli/runtime/sources/location.costly.test.ts'
  expect(found.sort(), remedy).toEqual(tested.filter((name) => name.includes('--')).sort())
})

describe('a copy onto its own prefix', () => {
  test.each(['', ' --from here', ' --from ALIAS', ' --to ALIAS', ' --from URL --to there'])(
    'is refused within one cluster:%s',
    async (flags) => {
      expect((await runLine(`copy /app${flags}`)).stderr).toContain('the prefixes overlap')
    },
  )

  test('is allowed from the URL of another cluster', async () => {
    expect((await runLine('copy /app --from URL')).code).toBe(0)
    expect(await takeWritten('/app/')).toBe('/app/present,/app/remote')
  })
})

describe('the guards of a context', () => {
  test('stop a deletion in the destination', async () => {
    await there.put('/copy/kept', '')
    const before = await revisions()
    expect((await runLine('copy /app /copy --prune --yes --to guarded')).code).toBe(7)
    expect(await revisions()).toEqual(before)
  })

  test.each([
    ['--context viewer', {}],
    ['--context guarded', {}],
    ['--yes', { TSCTL_CONTEXT: 'guarded' }],
  ])('apply with --endpoints and %s %j', async (flags, env) => {
    await there.put('/copy/kept', '')
    const args = toArgs(`del /copy/kept --endpoints URL ${flags}`)
    expect((await contexts.run(args, { env, connection: 'real' })).code).toBe(7)
    expect(await listKeys(there, '/copy/')).toBe('/copy/kept')
  })

  test('do not apply to a second cluster', async () => {
    const { code, stderr } = await runLine(
      '--context viewer --endpoints URL copy /app /copy --to ALIAS',
    )
    expect(code, stderr).toBe(0)
    expect(await takeWritten('/copy/')).toBe('/copy/remote')
  })
})
