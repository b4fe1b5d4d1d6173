// This module lists the commands that run in each slow setting, with tsctl and with etcdctl.
import type { Connection } from '../../../../src/connection/connection.js'
import { hexId } from '../../../../src/protocol/etcd/ids.js'
import type { SlowSetting } from './settings.js'

/** The data of one run of a command. No other run uses its key or its lease. */
export interface Fixture {
  /** It exists, with the value `old`. */
  readonly key: string
  /** The hexadecimal ID of an existing lease. */
  readonly lease: string
  /** A path at which no file exists. */
  readonly file: string
  /** The hexadecimal ID of m3, which is a follower. */
  readonly follower: string
}

export interface SlowCommand {
  readonly name: string
  /** An array is one argument for each element, and a string is split at its spaces. */
  args(fixture: Fixture): string | string[]
  /** What tsctl must print. */
  readonly output: RegExp
  stdin?(fixture: Fixture): string
  /** The closest command of etcdctl, if it lacks this one. */
  etcdctlArgs?(fixture: Fixture): string
  /** Returns whether the command must adapt to the setting without `--command-timeout`. */
  hasDefaultTimeout?(setting: SlowSetting): boolean
  /**
   * Set if the command disturbs others or needs the advertised URLs. It runs after the others, and
   * its link listens at those URLs.
   */
  readonly runsAlone?: true
  /** Set if the command must renew a lease in time. With `nice`, it can wait seconds for a core. */
  readonly keepsPriority?: true
}

/** The keys under /large/ have 6 MB, which 1 MB/s cannot carry within the default timeout. */
const largeKeyCount = 600

export async function putLargeKeys({ kv }: Connection): Promise<void> {
  const value = Buffer.alloc(10_000, 'x')
  for (let first = 0; first < largeKeyCount; first += 100) {
    const success = Array.from({ length: 100 }, (_, at) => ({
      request_put: { key: Buffer.from(`/large/${first + at}`), value },
    }))
    await kv.txn({ success })
  }
}

export async function createKeyAndLease({ kv, lease }: Connection, key: string) {
  await kv.put({ key: Buffer.from(key), value: Buffer.from('old') })
  return { key, lease: hexId((await lease.leaseGrant({ TTL: '600' })).ID) }
}

const command = (
  name: string,
  output: RegExp,
  args: SlowCommand['args'] = () => name,
  rest: Partial<SlowCommand> = {},
): SlowCommand => ({ name, output, args, ...rest })

/** The job outlasts the TTL, so the lock needs renewals. */
const job = ['sh', '-c', 'sleep 12; echo finished']

/** The longest commands come first, because the commands start in this order. */
export const slowCommands: readonly SlowCommand[] = [
  command('lock with a job', /finished/, ({ key }) => ['lock', key, '--ttl=10', '--', ...job], {
    keepsPriority: true,
  }),
  command('put --ttl', /OK/, ({ key }) => `put ${key} new --ttl=10m`, {
    etcdctlArgs: () => 'lease grant 600',
  }),
  command('export', /"\/large\/599"/, () => 'export /large', {
    etcdctlArgs: () => 'get --prefix /large/ --command-timeout=60s',
    // A smaller page is no faster on a slow disk.
    hasDefaultTimeout: ({ link }) => link !== undefined,
  }),
  command('get --prefix', /^\/large\/599$/m, () => 'get --prefix /large/'),
  command('snapshot save', /saved/, ({ file }) => ['snapshot', 'save', file]),
  command('get', /^old$/m, ({ key }) => `get ${key}`),
  command('put', /OK/, ({ key }) => `put ${key} new`),
  command('del', /^1$/m, ({ key }) => `del ${key}`),
  command('txn', /SUCCESS/, () => 'txn', {
    stdin: ({ key }) => `value("${key}") = "old"\n\nput ${key} new\n\n\n`,
  }),
  command('lease grant', /granted/, () => 'lease grant 600'),
  command('lease revoke', /revoked/, ({ lease }) => `lease revoke ${lease}`),
  command('lease keep-alive', /keepalived/, ({ lease }) => `lease keep-alive --once ${lease}`),
  command('lease timetolive', /remaining/, ({ lease }) => `lease timetolive ${lease}`),
  command('lease list', /found \d+ leases/),
  command('alarm list', /^$/),
  command('member list', /m3/),
  command('user list', /root/),
  command('endpoint status', /(.+\n){3}/),
  command('endpoint health', /^/),
  command('status', /3 of 3/, () => 'status', {
    etcdctlArgs: () => 'endpoint health',
    hasDefaultTimeout: () => true,
    runsAlone: true,
  }),
  // A change of the roles invalidates the tokens of other commands.
  command('role add', /created/, ({ key }) => `role add ${key}`, { runsAlone: true }),
  command('move-leader', /transferred/, ({ follower }) => `move-leader ${follower}`, {
    runsAlone: true,
  }),
]
