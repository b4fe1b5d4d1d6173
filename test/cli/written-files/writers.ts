// This module lists the commands that write a file or a folder, for the table of situations. A new
// command that writes one needs a row here.
import { cpSync, mkdirSync, readdirSync, readFileSync, writeFileSync } from 'node:fs'
import path from 'node:path'
import { verifySnapshot } from '../../../src/sdk/index.js'

/** What the commands read. No test changes it. */
export interface Inputs {
  readonly snapshot: string
  readonly backup: string
}

export interface Writer {
  readonly name: string
  /** The target, relative to the test's folder, which also holds contexts and undo data. */
  readonly target: string
  args(target: string, inputs: Inputs): string[]
  /** Creates the target as it may be before a run. */
  createOld(target: string, inputs: Inputs): void
  isComplete(target: string): boolean | Promise<boolean>
  /** Makes the target the command's source, and returns the arguments. Absent if it has none. */
  useAsSource?(target: string, inputs: Inputs): string[]
  /** The exit code after SIGTERM, if the command catches the signal. */
  readonly interruptedCode?: number
  /** A snapshot replaces a link and stays root's, as with etcdctl. */
  readonly isSnapshot?: true
  /**
   * The command adds a record to the target, and only warns if it cannot. This is the name of an
   * old record, which it removes.
   */
  readonly oldRecord?: string
  /** It changes the cluster, and saves undo data only in a terminal. */
  readonly isUndoable?: true
}

const createFile = (content: string) => (target: string) => writeFileSync(target, content)
const createFolder = (target: string): void => void mkdirSync(target)
const read = (...names: string[]): string => readFileSync(path.join(...names), 'utf8')
const hasRecord = (pattern: RegExp) => (target: string) =>
  readdirSync(target, { withFileTypes: true }).some(
    (it) => it.isFile() && pattern.test(it.name) && read(target, it.name).endsWith('}\n'),
  )

const snapshotWriter = {
  target: 'etcd.db',
  createOld: createFile('old'),
  isComplete: async (target: string) => (await verifySnapshot(target)).digest === 'valid',
  interruptedCode: 5,
  isSnapshot: true,
} as const

const readingOwnSnapshot =
  (args: (target: string) => string[]): NonNullable<Writer['useAsSource']> =>
  (target, { snapshot }) => {
    cpSync(snapshot, target)
    return args(target)
  }

export const writers: readonly Writer[] = [
  {
    ...snapshotWriter,
    name: 'snapshot save',
    args: (target) => ['snapshot', 'save', target],
    useAsSource(target, { snapshot }) {
      const database = path.join(target, 'member/snap/db')
      cpSync(snapshot, database)
      return ['snapshot', 'save', database]
    },
  },
  {
    ...snapshotWriter,
    name: 'snapshot save --from',
    args: (target, { snapshot }) => ['snapshot', 'save', target, '--from', snapshot],
    useAsSource: readingOwnSnapshot((it) => ['snapshot', 'save', it, '--from', `${it}@2`]),
  },
  {
    ...snapshotWriter,
    name: 'snapshot save --salvage',
    args: (target, { snapshot }) => ['snapshot', 'save', target, '--salvage', '--from', snapshot],
    useAsSource: readingOwnSnapshot((it) => ['snapshot', 'save', it, '--salvage', '--from', it]),
  },
  {
    name: 'snapshot restore',
    target: 'data',
    args: (target, { snapshot }) => ['snapshot', 'restore', snapshot, '--data-dir', target],
    createOld: createFolder,
    isComplete: (target) =>
      `${readdirSync(target)}` === 'member' &&
      readdirSync(`${target}/member/snap`).includes('db') &&
      readdirSync(`${target}/member/wal`).some((name) => name.endsWith('.wal')),
    useAsSource: readingOwnSnapshot((it) => ['snapshot', 'restore', it, '--data-dir', it]),
    interruptedCode: 5,
  },
  {
    name: 'export --to-dir',
    target: 'conf',
    args: (target) => ['export', 'app', '--to-dir', target],
    createOld: createOldExport,
    isComplete: (target) =>
      `${readdirSync(target).sort()}` === '%export.jsonl,.tsctl-files,db,port' &&
      read(target, 'db/host') === 'h' &&
      read(target, '%export.jsonl').endsWith('{"end":2}\n'),
    useAsSource(target) {
      createOldExport(target)
      return ['export', 'app', '--from', target, '--to-dir', target]
    },
  },
  {
    name: 'export --manifest --to-dir',
    target: 'manifests',
    args: (target) => ['export', '/registry', '--manifest', '--to-dir', target],
    createOld: createFolder,
    isComplete: (target) => /^\d+-configmap-shop-a\.yaml$/.test(`${readdirSync(target)}`),
    useAsSource: readingOwnSnapshot((it) => ['export', '--manifest', '--from', it, '--to-dir', it]),
  },
  {
    name: 'context set',
    target: 'tsctl/config.yaml',
    args: () => ['context', 'set', 'dev', '--endpoints', 'unix:none.sock'],
    createOld: createFile('contexts: {}\n'),
    isComplete: (target) => read(target).includes('none.sock'),
  },
  {
    name: 'watch --state',
    target: 'jobs.rev',
    args: (target) => ['watch', 'app/port', '--initial', '--count', '1', '--state', target],
    createOld: createFile(''),
    isComplete: (target) => /^\d+\n$/.test(read(target)),
  },
  {
    name: 'del, with undo data',
    target: 'tsctl',
    args: () => ['del', 'app/', '--prefix'],
    createOld: createFolder,
    isComplete: hasRecord(/^undo-.*\.jsonl$/),
    oldRecord: 'undo-1-a-1-1.jsonl',
    isUndoable: true,
  },
  {
    name: 'backup verify --live',
    target: 'backup',
    args: (target) => ['backup', 'verify', target, '--live'],
    createOld: (target, { backup }) => cpSync(backup, target, { recursive: true }),
    isComplete: hasRecord(/^verified-.*\.json$/),
    oldRecord: 'verified-20000101T000000Z.json',
  },
]

function createOldExport(target: string): void {
  const header = { tsctlExport: 1, prefix: 'app', separator: '/', revision: 1, count: 1 }
  const lines = [header, { end: 1 }]
  mkdirSync(target)
  writeFileSync(`${target}/old`, 'old')
  writeFileSync(`${target}/.tsctl-files`, 'old\n')
  writeFileSync(`${target}/%export.jsonl`, lines.map((it) => `${JSON.stringify(it)}\n`).join(''))
}
