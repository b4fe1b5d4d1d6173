// access.tsx: who may do what, and which keys go by themselves.
import type { JSX } from 'preact'
import { inOrder } from '../model/listing.js'
import type { Access as Answer, Grant, Lease } from '../model/protocol.js'
import { left, parts, visible } from '../model/shown.js'
import { Icon, Problem, Scroll } from './parts.js'
import { useAnswer, useScreen } from './use.js'

export function Access(): JSX.Element {
  const { answer, error } = useAnswer('access', {})
  return (
    <main class="access">
      <section>
        <h1>Who may do what</h1>
        {error !== undefined && <Problem error={error} />}
        {answer !== undefined && <Rights answer={answer} />}
      </section>
      {answer !== undefined && <Leases leases={answer.leases} />}
    </main>
  )
}

/** Whether a range of etcd has a key: an empty end is the one key, NUL everything behind it. */
function has({ key, end }: Grant, wanted: string): boolean {
  if (end === '') return key === wanted
  const isBehind = key === '\0' || inOrder(wanted, key) >= 0
  return isBehind && (end === '\0' || inOrder(wanted, end) < 0)
}

function Rights({ answer }: { answer: Answer }): JSX.Element {
  if (answer.problem !== undefined) return <p class="notice warning">{visible(answer.problem)}</p>
  return (
    <>
      {answer.isEnabled === false && (
        <p class="notice warning">
          <Icon name="warning" /> Authentication is off: everybody who can reach the cluster can
          read and change everything.
        </p>
      )}
      <WhoMay answer={answer} />
      {answer.users.length > 0 && <AllRights answer={answer} />}
    </>
  )
}

/** What these roles allow, each with the name of its role. */
const grantsOf = ({ roles }: Answer, names: readonly string[]) =>
  roles
    .filter(({ name }) => names.includes(name))
    .flatMap(({ name: role, grants }) => grants.map((grant) => ({ role, grant })))

function WhoMay({ answer }: { answer: Answer }): JSX.Element {
  const { address, go } = useScreen()
  const { who = '', may = 'read' } = address
  const allows = ({ canRead, canWrite }: Grant): boolean => (may === 'read' ? canRead : canWrite)
  const allowed = answer.users.flatMap(({ name, roles }) => {
    const by = grantsOf(answer, roles).filter(({ grant }) => has(grant, who) && allows(grant))
    return by.length === 0 ? [] : [{ name, by: [...new Set(by.map(({ role }) => role))] }]
  })
  return (
    <>
      <p class="asking">
        Who may
        <select
          aria-label="Right"
          value={may}
          onChange={({ currentTarget: { value } }) =>
            go({ may: value === 'write' ? 'write' : 'read' })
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
          onInput={({ currentTarget }) => go({ who: currentTarget.value })}
        />
      </p>
      {who !== '' && (
        <p class="allowed">
          {answer.isEnabled === false && 'Everybody.'}
          {answer.isEnabled !== false && allowed.length === 0 && 'Nobody.'}
          {allowed.map(({ name, by }) => (
            <span key={name}>
              <b>{visible(name)}</b> <span class="dim">by {by.map(visible).join(', ')}</span>
            </span>
          ))}
        </p>
      )}
    </>
  )
}

/** A line for each user, a column for each range that some role names. */
function AllRights({ answer }: { answer: Answer }): JSX.Element {
  const all = answer.roles.flatMap(({ grants }) => grants)
  const ranges = [...new Map(all.map((grant) => [grant.range, grant])).values()]
  ranges.sort((one, other) => (one.range < other.range ? -1 : 1))
  return (
    <Scroll label="Rights of users">
      <table>
        <thead>
          <tr>
            <th>User</th>
            {ranges.map(({ range }) => (
              <th class="mono" key={range}>
                {visible(range) || 'everything'}
              </th>
            ))}
          </tr>
        </thead>
        <tbody>
          {answer.users.map(({ name, roles }) => (
            <tr key={name}>
              <td>
                <b>{visible(name)}</b> <span class="dim">{roles.map(visible).join(', ')}</span>
              </td>
              {ranges.map((range) => (
                <td key={range.range}>{rightsText(rightsTo(range, grantsOf(answer, roles)))}</td>
              ))}
            </tr>
          ))}
        </tbody>
      </table>
    </Scroll>
  )
}

/** Who may change things is looked for. */
const rightsText = (rights: string): JSX.Element | string =>
  rights.includes('write') ? <b>{rights}</b> : rights

/** What the grants allow on all of a range. */
function rightsTo(asked: Grant, granted: readonly { grant: Grant }[]): string {
  const found = granted.filter(({ grant }) => {
    const reaches = grant.end === '\0' || (asked.end !== '\0' && inOrder(asked.end, grant.end) <= 0)
    return has(grant, asked.key === '\0' ? '' : asked.key) && (asked.end === '' || reaches)
  })
  const words = [
    ...(found.some(({ grant }) => grant.canRead) ? ['read'] : []),
    ...(found.some(({ grant }) => grant.canWrite) ? ['write'] : []),
  ]
  return words.join(', ') || '–'
}

const Leases = ({ leases }: { leases: readonly Lease[] }): JSX.Element => (
  <section>
    <h2>
      Leases <span class="dim">keys that are deleted when nobody renews them</span>
    </h2>
    {leases.length === 0 ? (
      <p class="dim">There are none.</p>
    ) : (
      <Scroll label="Leases">
        <table>
          <thead>
            <tr>
              <th>Ends in</th>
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
      </Scroll>
    )}
  </section>
)

function LeaseRow({
  lease: { id, secondsLeft, secondsGranted, keys, isCut },
}: {
  lease: Lease
}): JSX.Element {
  const { go } = useScreen()
  const share = (100 * secondsLeft) / Math.max(1, secondsGranted)
  return (
    <tr>
      <td>
        <span class="time">{left(secondsLeft)}</span>
        <span class="meter">
          <i class={share < 20 ? 'bad' : ''} style={{ width: `${Math.min(100, share)}%` }} />
        </span>
      </td>
      <td>
        {keys.map((key) => (
          <button
            type="button"
            class="quiet mono"
            key={key}
            onClick={() => go({ view: 'keys', in: parts(key)[0], key }, true)}
          >
            {visible(key)}
          </button>
        ))}
        {isCut && 'and more'}
      </td>
      <td class="mono dim">{id}</td>
    </tr>
  )
}
