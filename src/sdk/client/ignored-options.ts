// This module warns about options that `Etcd` ignores although the caller relies on them, which are
// mostly those of the package etcd3. TypeScript does not report them if the options are in a
// variable. They do not throw, because released programs may pass them.

interface IgnoredOption {
  /** The path of the option, such as `tls.privateKey`. */
  readonly name: string
  /** The path of the option that has this job. If the caller sets it too, nothing is lost. */
  readonly counterpart?: string
  /** What the caller should do, if there is more to say than the name of the counterpart. */
  readonly advice?: string
}

/** The warning about an option also covers the options inside it. */
const ignoredOptions: readonly IgnoredOption[] = [
  ...['hosts', 'host', 'endpoint', 'url'].map((name) => ({ name, counterpart: 'endpoints' })),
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

const emittedWarnings = new Set<string>()

/** Warns about each ignored option once in a process. */
export function warnAboutIgnoredOptions(options: object): void {
  for (const warning of describeIgnoredOptions(options)) {
    if (emittedWarnings.has(warning)) continue
    emittedWarnings.add(warning)
    process.emitWarning(warning, { code: 'TSCTL_IGNORED_OPTION' })
  }
}

/** Returns a sentence for each ignored option. It quotes no values, because they may be secret. */
export function describeIgnoredOptions(options: object): string[] {
  const found = ignoredOptions.filter((option) => isLost(option, options))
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
