// This module renders the line above the keys that summarizes the health of the cluster and of each
// member. It uses the health that the UI already polls, and links to the cluster view.
import type { JSX } from 'preact'
import { escapeInvisible } from '../model/format.js'
import type { ClusterHealth, MemberHealth } from '../model/protocol.js'
import { useApp } from './hooks.js'
import { formatRoute } from './route.js'

export function HealthBar(): JSX.Element {
  const { cluster, route } = useApp()
  const health = cluster.result
  const placeholder = cluster.error === undefined ? 'Checking health…' : 'Health is unknown'
  return (
    <section class="health" aria-label="Health">
      <a href={formatRoute({ view: 'cluster', in: route.in, of: route.of })}>
        <i class={`dot ${health?.state ?? ''}`} /> {health?.verdict ?? placeholder}
      </a>
      {health?.members.map((member) => (
        <span key={member.address + member.name}>
          <i class={`dot ${memberState(member)}`} /> {escapeInvisible(member.name)}{' '}
          <span class="dim">{describeMember(member)}</span>
        </span>
      ))}
    </section>
  )
}

export function memberState({ size, warnings, roundTripMs }: MemberHealth): ClusterHealth['state'] {
  if (size === undefined) return 'bad'
  return warnings.length === 0 && roundTripMs !== undefined ? 'good' : 'worse'
}

function describeMember({ size, role, warnings, roundTripMs }: MemberHealth): string {
  if (size === undefined) return 'no status'
  return [role, ...warnings, roundTripMs === undefined && 'slow'].filter(Boolean).join(', ')
}
