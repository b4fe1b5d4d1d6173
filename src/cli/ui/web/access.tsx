// This module renders the access view of the web UI: the permissions of each user, and the leases
// with their keys.

import type { JSX } from 'preact'
import { formatDuration } from '../../../platform/time/durations.js'
import { escapeInvisible, splitKey } from '../model/format.js'
import { compareKeys } from '../model/keys/listing.js'
import type { AccessOverview as AccessResult, Grant, LeaseSummary } from '../model/protocol.js'
import { ErrorMessage, Icon, ScrollArea } from './components.js'
import { useApp, useQuery } from './hooks.js'

export function AccessView(): JSX.Element {
  const { result: overview, error } = useQuery('access', {})
  return (
    <main class="access">
      <section>
        <h1>Permissions</h1>
        {error !== undefined && <ErrorMessage error={error} />}
        {overview !== undefined && <Permissions overview={overview} />}
      </section>
      {overview !== undefined && <LeaseTable leases={overview.leases} />}
    </main>
  )
}

/**
 * Returns whether the range of a grant contains `targetKey`. As in etcd, an empty end means a
 * single key, and NUL means all keys from `key` on.
 */
function grantContains({ key, end }: Grant, targetKey: string): boolean {
  if (end === '') return key === targetKey
  const isAtOrAfterStart = key === '\0' || compareKeys(targetKey, key) >= 0
  return isAtOrAfterStart && (end === '\0' || compareKeys(targetKey, end) < 0)
}

function Permissions({ overview }: { overview: AccessResult }): JSX.Element {
  if (overview.problem !== undefined)
    return <p class="notice warning">{escapeInvisible(overview.problem)}</p>
  return (
    <>
      {overview.isEnabled === false && (
        <p class="notice warning">
          <Icon name="warning" /> Authentication is off: every client that can reach the cluster has
          full access.
        </p>
      )}
      <PermissionQuery overview={overview} />
      {overview.users.length > 0 && <PermissionTable overview={overview} />}
    </>
  )
}

/** Returns the grants of the named roles, each with the name of its role. */
const grantsOfRoles = ({ roles }: AccessResult, names: readonly string[]) =>
  roles
    .filter(({ name }) => names.includes(name))
    .flatMap(({ name: role, grants }) => grants.map((grant) => ({ role, grant })))

function PermissionQuery({ overview }: { overview: AccessResult }): JSX.Element {
  const { route, navigate } = useApp()
  const { who = '', may = 'read' } = route
  const allows = ({ canRead, canWrite }: Grant): boolean => (may === 'read' ? canRead : canWrite)
  const allowedUsers = overview.users.flatMap(({ name, roles }) => {
    const grantedBy = grantsOfRoles(overview, roles).filter(
      ({ grant }) => grantContains(grant, who) && allows(grant),
    )
    return grantedBy.length === 0
      ? []
      : [{ name, by: [...new Set(grantedBy.map(({ role }) => role))] }]
  })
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
      {who !== '' && (
        <p class="allowed">
          {overview.isEnabled === false && 'Every client.'}
          {overview.isEnabled !== false && allowedUsers.length === 0 && 'No user.'}
          {allowedUsers.map(({ name, by: grantedBy }) => (
            <span key={name}>
              <b>{escapeInvisible(name)}</b>{' '}
              <span class="dim">by {grantedBy.map(escapeInvisible).join(', ')}</span>
            </span>
          ))}
        </p>
      )}
    </>
  )
}

/** Renders a table with a row for each user and a column for each range that a role refers to. */
function PermissionTable({ overview }: { overview: AccessResult }): JSX.Element {
  const allGrants = overview.roles.flatMap(({ grants }) => grants)
  const ranges = [...new Map(allGrants.map((grant) => [grant.range, grant])).values()]
  ranges.sort((a, b) => (a.range < b.range ? -1 : 1))
  return (
    <ScrollArea label="Permissions of users">
      <table>
        <thead>
          <tr>
            <th>User</th>
            {ranges.map(({ range }) => (
              <th class="mono" key={range}>
                {escapeInvisible(range) || 'all keys'}
              </th>
            ))}
          </tr>
        </thead>
        <tbody>
          {overview.users.map(({ name, roles }) => (
            <tr key={name}>
              <td>
                <b>{escapeInvisible(name)}</b>{' '}
                <span class="dim">{roles.map(escapeInvisible).join(', ')}</span>
              </td>
              {ranges.map((range) => (
                <td key={range.range}>
                  {renderPermissions(permissionsOnRange(range, grantsOfRoles(overview, roles)))}
                </td>
              ))}
            </tr>
          ))}
        </tbody>
      </table>
    </ScrollArea>
  )
}

/**
 * Shows permissions in bold if they include writing, because that matters most when reviewing
 * access.
 */
const renderPermissions = (permissions: string): JSX.Element | string =>
  permissions.includes('write') ? <b>{permissions}</b> : permissions

/** Returns the permissions that `grants` give on the whole range of `target`, as text. */
function permissionsOnRange(target: Grant, grants: readonly { grant: Grant }[]): string {
  const coveringGrants = grants.filter(({ grant }) => {
    const coversEnd =
      grant.end === '\0' || (target.end !== '\0' && compareKeys(target.end, grant.end) <= 0)
    return (
      grantContains(grant, target.key === '\0' ? '' : target.key) &&
      (target.end === '' || coversEnd)
    )
  })
  const permissions = [
    ...(coveringGrants.some(({ grant }) => grant.canRead) ? ['read'] : []),
    ...(coveringGrants.some(({ grant }) => grant.canWrite) ? ['write'] : []),
  ]
  return permissions.join(', ') || '–'
}

const LeaseTable = ({ leases }: { leases: readonly LeaseSummary[] }): JSX.Element => (
  <section>
    <h2>
      Leases <span class="dim">keys are deleted when their lease expires</span>
    </h2>
    {leases.length === 0 ? (
      <p class="dim">No leases.</p>
    ) : (
      <ScrollArea label="Leases">
        <table>
          <thead>
            <tr>
              <th>Expires in</th>
              <th>Keys</th>
              <th>Lease</th>
            </tr>
          </thead>
          <tbody>
            {leases.map((lease) => (
              <LeaseRow key={lease.id} lease={lease} />
            ))}
          </tbody>
        </table>
      </ScrollArea>
    )}
  </section>
)

function LeaseRow({
  lease: { id, secondsLeft, secondsGranted, keys, isTruncated },
}: {
  lease: LeaseSummary
}): JSX.Element {
  const { navigate } = useApp()
  const percentLeft = (100 * secondsLeft) / Math.max(1, secondsGranted)
  return (
    <tr>
      <td>
        <span class="time">{formatDuration(secondsLeft)}</span>
        <span class="meter">
          <i
            class={percentLeft < 20 ? 'bad' : ''}
            style={{ width: `${Math.min(100, percentLeft)}%` }}
          />
        </span>
      </td>
      <td>
        {keys.map((key) => (
          <button
            type="button"
            class="quiet mono"
            key={key}
            onClick={() => navigate({ view: 'keys', in: splitKey(key)[0], key }, true)}
          >
            {escapeInvisible(key)}
          </button>
        ))}
        {isTruncated && 'and more'}
      </td>
      <td class="mono dim">{id}</td>
    </tr>
  )
}
