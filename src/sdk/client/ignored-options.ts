// This module refuses options that `Etcd` would ignore although the caller relies on them, which
// are mostly those of the package etcd3. TypeScript does not report them if the options are in a
// variable.

interface IgnoredOption {
  /** The path of the option, such as `tls.privateKey`. */
  readonly name: string
  /** The path of the option that has this job. If the caller sets it too, nothing is lost. */
  readonly counterpart?: string
  /** What the caller should do, if there is more to say than the name of the counterpart. */
  readonly advice?: string
  /**
   * Whether a value of a call's option requests anything. By default, only a truthy one does:
   * `ignoreLease: false` describes what the call does anyway.
   */
  readonly isRequest?: (value: unknown) => boolean
}

const withNames = (names: readonly string[], option: Omit<IgnoredOption, 'name'>) =>
  names.map((name): IgnoredOption => ({ name, ...option }))

/** An option comes before the options inside it, because its advice covers them. */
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
  { name: 'faultHandling', advice: 'remove it, because the client retries and fails over itself' },
]

const conditionAdvice = 'only put() of a client takes it, so use txn().if() or transact()'

/**
 * The options of single calls: the methods of etcd3's builders, the fields of its requests, and the
 * conditions of `Etcd.put()`, which removes them before this check.
 */
const ignoredCallOptions: readonly IgnoredOption[] = [
  ...withNames(['ifValue', 'ifRevision'], { advice: conditionAdvice, isRequest: () => true }),
  { name: 'ifAbsent', advice: conditionAdvice },
  {
    name: 'autoKeepAlive',
    advice: 'lease() always renews, so use put() with `ttl`',
    isRequest: (value) => value === false,
  },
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

/** Throws a TypeError for the first ignored option. It quotes no value, which may be secret. */
export function refuseIgnoredOptions(options: object, ignored = ignoredOptions): void {
  const lost = ignored.find((option) => isLost(option, options))
  if (lost === undefined) return
  const { name, counterpart, advice = `use \`${counterpart}\`` } = lost
  throw new TypeError(`the option \`${name}\` would have no effect; ${advice}`)
}

/** Like `refuseIgnoredOptions`, for the options of a call. It is cheap enough for every call. */
export function refuseIgnoredCallOptions(options: object): void {
  if (!Object.keys(options).some((name) => ignoredCallOptionNames.has(name))) return
  const requested = ignoredCallOptions.filter(({ name, isRequest = Boolean }) =>
    isRequest(Reflect.get(options, name)),
  )
  refuseIgnoredOptions(options, requested)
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
