// A command line for every command that uses a server, with its outcome on kine.
// kine-commands.costly.test.ts checks that none is missing.

/**
 * In a line, SELF is the URL of the server under test, OTHER that of a second, bundled server, and
 * DIR a temporary folder. Arguments are separated by single spaces, so two spaces are an empty one.
 */
export interface Case {
  readonly line: string
  /** With 'own', the output describes the server itself, so only the exit code is compared. */
  readonly outcome: 'same' | 'own' | 'refused'
  readonly code?: number
  readonly stdin?: string
  /** The file in DIR to which standard output is written. */
  readonly savesAs?: string
  /** The command is interrupted when its output matches. */
  readonly until?: RegExp
}

const same = (line: string, rest?: Partial<Case>): Case => ({ line, outcome: 'same', ...rest })
const own = (line: string, rest?: Partial<Case>): Case => ({ line, outcome: 'own', ...rest })
const refused = (line: string, rest?: Partial<Case>): Case => ({
  line,
  outcome: 'refused',
  ...rest,
})

/** The revision of each write is in the comment. kine makes the first one itself. */
export const setUpLines = [
  'put /app/a 1', // 3
  'put /app/a 2', // 4
  'put /app/gone last', // 5
  'del /app/gone', // 6
  'put /app/leased l --lease e10', // 7
  'put /app/dir/b 3', // 8
  'put /apple 4', // 9
  'put zebra 5', // 10
]

const reads = [
  same('get /app/a'),
  same('get /app/a --rev 3'),
  same('get /app/a --consistency s'),
  same('get /app --prefix'),
  same('get /app/ --prefix --limit 2 --keys-only'),
  same('get x --from-key'),
  same('get x --from-key --stream'),
  refused('get /app/ --prefix --sort-by VERSION'),
  refused('get /app/ --prefix --min-mod-rev 5'),
  refused('get /app/ --prefix --order DESCEND --stream'),
  same('ls /app'),
  same('find'),
  same('find --from 5'),
  same('find /app -l --sort-by revision'),
  same('find /app --deleted'),
  refused('find /app --sort-by version'),
  refused('find /app --sort-by version --from SELF --endpoints OTHER'),
  same('du /app'),
  same('history /app/a --diff'),
  same('history /app/gone'),
  same('history /app/'),
  same('diff /app --from 3'),
  same('diff --from 5'),
  same('env /app/dir -- true'),
  own('export'),
  own('export /app/', { savesAs: 'app.jsonl' }),
  same('diff /app/ --from DIR/app.jsonl --exit-code'),
  same('watch /app/ --prefix --rev 3 --count 6'),
  same('watch /app --prefix --rev 4 --count 6 --prev-kv'),
  same('watch /app/ --prefix --rev 3 --only delete --count 1'),
  same('watch /app/ --prefix --initial --count 3'),
  same('watch /app/a --rev 3 --count 2'),
  same('watch  --prefix --rev 3 --count 8'),
  same('wait /app/a --value 2'),
  same('wait /app/gone --deleted'),
  own('top --for 100ms'),
  own('status'),
  own('doctor'),
  own('endpoint health'),
  own('endpoint status'),
  own('member list'),
  own('ui --no-open', { until: /http:\/\/127/ }),
]

/** Each line writes at most one revision, so that the revisions of the servers stay equal. */
const writes = [
  same('put /new/a 1'), // 11
  same('put /new/a 2 --prev-kv'), // 12
  same('put /new/a 3 --if-rev 12'),
  same('put /new/a 4 --if-rev 12', { code: 7 }),
  same('put /new/a 4 --if-absent', { code: 7 }),
  same('put /new/b 1 --if-absent'), // 14
  same('put /new/c 1 --ttl 1h'),
  refused('put /new/a 4 --if-value 3'),
  refused('put /new/a --ignore-value'),
  refused('put /new/a --ignore-value --if-rev 13'),
  refused('put /new/d 1 --while -- true'),
  same('txn', { stdin: 'mod("/new/b") = "14"\n\nput /new/b 2\n\n\n' }),
  same('txn', { stdin: 'mod("/new/b") = "14"\n\nput /new/b 3\n\n\n' }),
  same('txn', { stdin: '\nget /new/a\nget /app/a --rev 3\nget /app/ --prefix\n\n\n' }),
  refused('txn', { stdin: '\nput /new/a 5\nput /new/b 5\n\n\n' }),
  refused('txn', { stdin: 'mod("/new/a") = "13"\n\nput /new/b 5\n\nget /new/a\n\n' }),
  refused('txn', { stdin: 'mod("/new/a") = "0"\n\ndel /new/a\n\nget /new/a\n\n' }),
  same('del /new/b --prev-kv'),
  same('del /new/b'),
  refused('del /new/ --prefix'),
  refused('del compact_rev_key'),
  same('edit /new/a'),
  same('rollback /app/ --deleted'),
  same('rollback --changes 4 --yes'),
  same('compaction 5'),
  same('history /app/'),
  same('get /app/a --rev 3', { code: 1 }),
]

/** kine writes a plan one key at a time, so the revisions differ from here on. */
const bulkWrites = [
  same('copy /app/ /copy/ --leases renew'),
  same('import DIR/app.jsonl --prune --yes'),
  same('rollback /new --from 12 --prune --yes'),
  refused('copy /app/ /moved/ --move --yes'),
  refused('copy /app/ /kept/ --leases keep'),
  same('copy /app/dir/ /kept/ --leases keep'),
  same('copy  --from SELF --endpoints OTHER --leases renew'),
  same('diff --from SELF --endpoints OTHER --exit-code'),
  same('copy /app/ /back/ --to SELF --endpoints OTHER --leases skip'),
  own('mirror follow  /standby/ --to OTHER --leases drop', { until: /following the source/ }),
  own('mirror reset  /standby/ --to OTHER --yes'),
  own('mirror follow  /standby/ --to OTHER --leases drop', { until: /following the source/ }),
  own('mirror status /standby/ --to OTHER'),
  own('mirror promote  /standby/ --to OTHER'),
  refused('mirror follow /app/ --to SELF --endpoints OTHER'),
  refused('make-mirror SELF --prefix /app/ --endpoints OTHER'),
]

const refusals = [
  own('lease grant 60'),
  ...['list', 'revoke e10', 'timetolive e10', 'keep-alive e10', 'keep-alive e10 --once'].map(
    (rest) => `lease ${rest}`,
  ),
  'lock name',
  'lock name -- true',
  'elect name value',
  'elect name --listen',
  'snapshot save DIR/snapshot.db',
  'backup follow DIR/backup',
  'check perf',
  'check datascale',
  'alarm list',
  'alarm disarm',
  'defrag',
  'endpoint hashkv',
  'move-leader 1',
  ...['add m --peer-urls http://127.0.0.1:1', 'promote 1', 'remove 1', 'replace 1'].map(
    (rest) => `member ${rest}`,
  ),
  'member update 1 --peer-urls http://127.0.0.1:1',
  ...['validate 3.5', 'enable 3.5', 'cancel'].map((rest) => `downgrade ${rest}`),
  ...['enable', 'disable', 'status', 'export', 'import DIR/access.json'].map((it) => `auth ${it}`),
  ...['token --user u:p', 'can-i read /app/a', 'who-can read /app/a'].map((it) => `auth ${it}`),
  ...['add u:p', 'delete u', 'get u', 'list', 'grant-role u r', 'revoke-role u r'].map(
    (rest) => `user ${rest}`,
  ),
  refused('user passwd u --interactive=false', { stdin: 'p\n' }),
  ...['add r', 'delete r', 'get r', 'list', 'grant-permission r read k'].map((it) => `role ${it}`),
  'role revoke-permission r k',
].map((it) => (typeof it === 'string' ? refused(it) : it))

export const cases = [...reads, ...writes, ...bulkWrites, ...refusals]
