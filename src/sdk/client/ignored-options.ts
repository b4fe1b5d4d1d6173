// This module warns about options that `Etcd` ignores although the caller relies on them, which are
// mostly those of the package etcd3. TypeScript does not report them if the options are in a
// variable.

interface IgnoredOption {
  /** The path of the option, such as `tls.privateKey`. */
  readonly name: string
  /** The path of the option that has this job. If the caller sets it too, nothing is lost. */
  readonly counterpart?: string
  /** What the caller should do, if there is more to say than the name of the counterpart. */
  readonly advice?: string
}

const withNames = (names: readonly string[], option: Omit<IgnoredOption, 'name'>) =>
  names.map((name): IgnoredOption => ({ name, ...option }))

/** The warning about an option also covers the options inside it. */
const ignoredOptions: readonly IgnoredOption[] = [
  ...withNames(['hosts', 'host', 'endpoint', 'url'], { counterpart: 'endpoints' }),
  { name: 'auth', counterpart: 'user', advice: 'use `user` and `password`' },
  { name: 'username', counterpart: 'user' },
  { name: 'credentials', counterpart: 'tls', advice: 'use `tls: { ca, cert, key }`' },
  ...['credentials', 'tls'].flatMap((parent) => [
    { name: `${parent}.rootCertificate`, counterpart: 'tls.ca' },
    { name: `${parent}.certChain`, counterpart: 'tls.cert' },
    { name: `${parent}.privateKey`, counterpart: 'tls.key' },
  ]),
  { name: 'tls.cacert', counterpart: 'tls.ca' },
  { name: 'dialTimeout', counterpart: 'timeout' },
  { name: 'defaultCallOptions', counterpart: 'timeout' },
  { name: 'grpcOptions', advice: 'remove it, and see `tls.serverName` and `maxRequestBytes`' },
  { name: 'autoKeepAlive', advice: 'lease() always renews, so use put() with `ttl`' },
  { name: 'faultHandling', advice: 'remove it, because the client retries and fails over itself' },
]

/** The options of single calls: the methods of etcd3's builders, and the fields of its requests. */
const ignoredCallOptions: readonly IgnoredOption[] = [
  ...withNames(['ignoreLease', 'ignore_lease'], {
    counterpart: 'lease',
    advice: 'pass `lease`, or use update() or transact(), which keep the lease of a key',
  }),
  ...withNames(['ignoreValue', 'ignore_value', 'touch'], {
    advice: 'put() always writes its value, so use transact() to read the current one first',
  }),
  ...withNames(['getPrevious', 'withPreviousKV', 'prevKv', 'prev_kv'], { counterpart: 'previous' }),
  ...withNames(['startRevision', 'start_revision'], { counterpart: 'fromRevision' }),
  ...withNames(['sort', 'sort_target', 'sort_order'], {
    counterpart: 'sortBy',
    advice: 'use `sortBy` and `descending`',
  }),
  ...withNames(['keys', 'keys_only'], { counterpart: 'keysOnly' }),
  { name: 'count_only', advice: 'use count()' },
  ...withNames(['inRange', 'range_end'], { advice: 'pass `{ from, to }` in place of a prefix' }),
  ...withNames(
    ['minModRevision', 'maxModRevision', 'minCreateRevision', 'maxCreateRevision'].flatMap(
      (name) => [name, name.replace(/[A-Z]/g, (letter) => `_${letter.toLowerCase()}`)],
    ),
    { advice: 'filter the entries of list() by their revisions' },
  ),
  ...withNames(['only', 'ignore', 'filters'], { advice: 'filter the changes by their `type`' }),
  { name: 'deadline', counterpart: 'timeout' },
]

const ignoredCallOptionNames = new Set(ignoredCallOptions.map(({ name }) => name))

const emittedWarnings = new Set<string>()

/** Warns about each ignored option once in a process. */
export function warnAboutIgnoredOptions(options: object): void {
  emitOnce(describeIgnoredOptions(options))
}

/** Like `warnAboutIgnoredOptions`, for the options of a call. It is cheap enough for every call. */
export function warnAboutIgnoredCallOptions(options: object): void {
  if (!Object.keys(options).some((name) => ignoredCallOptionNames.has(name))) return
  // A flag that is off, such as `ignoreLease: false`, requests what the call does anyway.
  const requested = Object.entries(options).filter(([, value]) => value)
  emitOnce(describeIgnoredOptions(Object.fromEntries(requested), ignoredCallOptions))
}

function emitOnce(warnings: readonly string[]): void {
  for (const warning of warnings) {
    if (emittedWarnings.has(warning)) continue
    emittedWarnings.add(warning)
    process.emitWarning(warning, { code: 'TSCTL_IGNORED_OPTION' })
  }
}

/** Returns a sentence for each ignored option. It quotes no values, because they may be secret. */
export function describeIgnoredOptions(options: object, ignored = ignoredOptions): string[] {
  const found = ignored.filter((option) => isLost(option, options))
  return found
    .filter(({ name }) => !found.some((parent) => name.startsWith(`${parent.name}.`)))
    .map(
      ({ name, counterpart, advice = `use \`${counterpart}\`` }) =>
        `Etcd ignores the option \`${name}\`; ${advice}`,
    )
}

/** A name counts even if it is undefined, as in `hosts: process.env.ETCD_URL` without a value. */
function isLost({ name, counterpart }: IgnoredOption, options: object): boolean {
  if (findProperty(options, name) === undefined) return false
  return counterpart === undefined || findProperty(options, counterpart)?.value === undefined
}

function findProperty(options: object, path: string): { value: unknown } | undefined {
  let value: unknown = options
  for (const name of path.split('.')) {
    if (typeof value !== 'object' || value === null || !(name in value)) return undefined
    value = Reflect.get(value, name)
  }
  return { value }
}
