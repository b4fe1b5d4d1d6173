// This module renders the access view of the web UI: the permissions of each user, and the leases
// with their keys.

import type { JSX } from 'preact'
import { formatNumber } from '../../../platform/plural.js'
import { formatDuration } from '../../../platform/time/durations.js'
import { formatListedCount } from '../model/cluster/listed-count.js'
import { escapeInvisible, formatTime } from '../model/format.js'
import type {
  AccessOverview,
  AllowedUser,
  LeaseList,
  LeaseSummary,
  PermissionTable,
  Unknown,
} from '../model/protocol.js'
import { ErrorMessage, Icon, Meter, Table } from './components.js'
import { useApp, useOpenKey } from './hooks.js'
import { useQuery } from './use-query.js'

const pollIntervalMs = 2000

export function AccessView(): JSX.Element {
  const { result: overview, error } = useQuery('access', {}, { pollMs: pollIntervalMs })
  return (
    <main class="access">
      <section>
        <h1>
          Permissions{' '}
          {overview !== undefined && (
            <span class="dim">as of {formatTime(overview.readAt, Date.now())}</span>
          )}
        </h1>
        {error !== undefined && <ErrorMessage error={error} />}
        {overview !== undefined && <Permissions overview={overview} />}
      </section>
      {overview !== undefined && (
        <section>
          <h2>
            Leases <span class="dim">keys are deleted when their lease expires</span>
          </h2>
          <Leases leases={overview.leases} />
        </section>
      )}
    </main>
  )
}

const Warning = ({ text }: { text: string }): JSX.Element | null =>
  text === '' ? null : (
    <p class="notice warning">
      <Icon name="warning" /> {escapeInvisible(text)}
    </p>
  )

const authOffWarning =
  'Authentication is off: every client that can reach the cluster has full access.'

function Permissions({ overview }: { overview: AccessOverview }): JSX.Element {
  const { permissions, readAt } = overview
  if ('problem' in permissions) return <Warning text={permissions.problem} />
  const { isEnabled, users, userCount, ranges, rangeCount } = permissions
  return (
    <>
      {!isEnabled && <Warning text={authOffWarning} />}
      <PermissionQuery isEnabled={isEnabled} readAt={readAt} />
      <Warning text={formatListedCount(users, userCount, 'user')} />
      <Warning text={formatListedCount(ranges, rangeCount, 'range')} />
      {users.length > 0 && <UserTable table={permissions} />}
    </>
  )
}

function PermissionQuery({
  isEnabled,
  readAt,
}: {
  isEnabled: boolean
  readAt: number
}): JSX.Element {
  const { route, navigate } = useApp()
  const { who = '', may = 'read' } = route
  const params = who === '' ? undefined : { operation: may, key: who }
  const { result: allowedUsers, error } = useQuery('whoCan', params, { version: readAt })
  return (
    <>
      <p class="asking">
        Who may
        <select
          aria-label="Permission"
          value={may}
          onChange={({ currentTarget: { value } }) =>
            navigate({ may: value === 'write' ? 'write' : 'read' })
          }
        >
          <option>read</option>
          <option>write</option>
        </select>
        <input
          class="mono"
          aria-label="Key"
          value={who}
          placeholder="/app/mode"
          spellcheck={false}
          onInput={({ currentTarget }) => navigate({ who: currentTarget.value })}
        />
      </p>
      <Warning text={error?.message ?? ''} />
      {who !== '' && (
        <p class="allowed">
          {!isEnabled && 'Every client.'}
          {isEnabled && allowedUsers?.length === 0 && 'No user.'}
          {allowedUsers?.map(renderAllowedUser)}
        </p>
      )}
    </>
  )
}

const renderAllowedUser = ({ name, roles }: AllowedUser): JSX.Element => (
  <span key={name}>
    <b>{escapeInvisible(name)}</b>{' '}
    <span class="dim">by {roles.map(escapeInvisible).join(', ')}</span>
  </span>
)

/** Writing is bold, because it matters most when reviewing access. */
const accessLabels = { read: 'read', write: <b>write</b>, readwrite: <b>read, write</b> }

/** Renders a table with a row for each user and a column for each range that a role refers to. */
const UserTable = ({ table: { ranges, users } }: { table: PermissionTable }): JSX.Element => (
  <Table
    label="Permissions of users"
    caption="A cell shows what the user may do with every key of the range."
    titles={['User', ...ranges]}
    titleClass={(column) => (column > 0 ? 'mono' : '')}
  >
    {users.map(({ name, roles, access }) => (
      <tr key={name}>
        <td>
          <b>{escapeInvisible(name)}</b>{' '}
          <span class="dim">{roles.map(escapeInvisible).join(', ')}</span>
        </td>
        {access.map((type, column) => (
          <td key={column}>{type === null ? '–' : accessLabels[type]}</td>
        ))}
      </tr>
    ))}
  </Table>
)

function Leases({ leases }: { leases: LeaseList | Unknown }): JSX.Element {
  if ('problem' in leases) return <Warning text={leases.problem} />
  if (leases.count === 0) return <p class="dim">No leases.</p>
  return (
    <>
      <Warning text={formatListedCount(leases.listed, leases.count, 'lease')} />
      <Table label="Leases" titles={['Expires in', 'Keys', 'Lease']}>
        {leases.listed.map((lease) => (
          <LeaseRow key={lease.id} lease={lease} />
        ))}
      </Table>
    </>
  )
}

function LeaseRow({
  lease: { id, secondsLeft, secondsGranted, keys, keyCount },
}: {
  lease: LeaseSummary
}): JSX.Element {
  const openKey = useOpenKey()
  const percentLeft = (100 * secondsLeft) / Math.max(1, secondsGranted)
  return (
    <tr>
      <td>
        <span class="time">{formatDuration(secondsLeft)}</span>
        <Meter percent={percentLeft} isBad={percentLeft < 20} />
      </td>
      <td>
        {keys.map((key) => (
          <button type="button" class="quiet mono" key={key} onClick={() => openKey(key)}>
            {escapeInvisible(key)}
          </button>
        ))}
        {keyCount > keys.length && `and ${formatNumber(keyCount - keys.length)} more`}
      </td>
      <td class="mono dim">{id}</td>
    </tr>
  )
}
