// The commands that a build runs to learn which code a start needs, the most common ones first.
// They fill V8's code caches on Node, and order the code of the single executable.

export const fastPathCommands = ['put k v', 'get k', 'del other', 'member list']

/** These commands make a current context and then use it, so they run without `--endpoints`. */
export const contextCommands = (endpoint) => [
  `context set build --endpoints=${endpoint}`,
  'context use build',
  'get k',
  'get k --prefix',
]

/** The commands of etcdctl that scripts and reports use, in each kind of output. */
export const shortCommands = [
  ...fastPathCommands,
  ...['--prefix', '--keys-only', '-w json', '-w fields', '-w table'].map((flag) => `get k ${flag}`),
  'put k v --prev-kv',
  'del other --prefix',
  'watch k --rev=1 --count=1',
  'get k --user=root:password',
  'version',
  ...['lease grant 60', 'lease list', 'lease timetolive 1'],
  ...['user list', 'role list', 'auth status', 'alarm list'],
  ...['member list', 'endpoint health', 'endpoint status'].flatMap((line) => [
    line,
    `${line} -w json`,
    `${line} -w table`,
  ]),
  'txn',
]

/** The standard input of every command. It is an empty transaction for `txn`. */
export const commandInput = '\n\n\n'
