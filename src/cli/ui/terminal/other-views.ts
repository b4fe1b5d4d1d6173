// other-views.ts: the screens beside that of the keys: what takes the space, how the members are,
// who may do what.
import type { Access, Cluster, Member, Sample, Space } from '../model/protocol.js'
import { counted, left, number, size } from '../model/shown.js'
import { padded, type Spans } from './spans.js'
import { answerTo, type State } from './state.js'

export function otherView(state: State): readonly Spans[] {
  const { prefix, at, size: screen } = state
  switch (state.view) {
    case 'space':
      return shown(answerTo(state, 'space', { prefix, at }), (space) =>
        spaceLines(space, prefix, screen.columns),
      )
    case 'cluster': {
      const lines = shown(answerTo(state, 'cluster', {}), clusterLines)
      return [...lines, ...findingLines(state)]
    }
    case 'access':
      return shown(answerTo(state, 'access', {}), accessLines)
    case 'keys':
      return []
  }
}

/** Clusters of the contexts, and their backups; `at` is under the cursor. */
export function sourceLines(state: State, at: number): readonly Spans[] {
  return shown(answerTo(state, 'sources', {}), ({ home, clusters, backups, problem }) => {
    const names: (readonly [name: string, what: string])[] = [
      ...(home === undefined ? [] : [[home, 'where this screen began'] as const]),
      ...clusters.map(({ name, endpoints, isReadOnly }) => {
        return [name, `${endpoints.join(', ')}${isReadOnly ? '  READ ONLY' : ''}`] as const
      }),
      ...backups.map(({ folder, of }) => [folder, `the backup of ${of}`] as const),
    ]
    const columns = Math.min(48, Math.max(...names.map(([name]) => name.length)))
    const lines = names.map(([name, what], index): Spans => {
      const line = `${index === at ? '▸' : ' '} ${padded(name, columns)}  ${what}`
      return [index === at ? ['chosen', line] : line]
    })
    return problem === undefined ? lines : [...lines, [' ', ['bad', problem]]]
  })
}

function shown<Answer>(
  { answer, problem }: { readonly answer?: Answer; readonly problem?: string },
  lines: (answer: Answer) => Spans[],
): Spans[] {
  if (problem !== undefined) return [[' ', ['bad', problem]]]
  return answer === undefined ? [[' ', ['faint', 'Reading…']]] : lines(answer)
}

const barColumns = 20

function spaceLines(
  { names, total, rest: { keyCount: left } }: Space,
  prefix: string,
  columns: number,
): Spans[] {
  const most = Math.max(1, ...names.map(({ bytes }) => bytes))
  const width = Math.max(12, columns - barColumns - 32)
  const lines = names.map(({ name, keyCount, bytes }): Spans => {
    const bar = '█'.repeat(Math.round((bytes / most) * barColumns))
    const figures = `${size(bytes).padStart(8)} ${counted(keyCount, 'key').padStart(16)}  `
    return [` ${padded(name.slice(prefix.length), width)}`, figures, ['changed', bar]]
  })
  const rest = left === 0 ? [] : [[` and ${counted(left, 'key')} in smaller names`]]
  const head = `${prefix || 'All keys'}  ${size(total.bytes)}  ${counted(total.keyCount, 'key')}`
  return [[' ', ['door', head]], [], ...lines, ...rest]
}

function clusterLines({ verdict, state, members, samples }: Cluster): Spans[] {
  const ink = ({ good: 'good', worse: 'changed', bad: 'bad' } as const)[state]
  return [[' ', [ink, verdict]], [], ...members.map(memberLine), [], ...curves(samples), []]
}

function memberLine(member: Member): Spans {
  const { name, address, role = '', problem, troubles } = member
  const who = ` ${padded(name, 16)} ${padded(address, 22)} ${padded(role, 9)}`
  if (problem !== undefined) return [who, ['bad', problem]]
  const { version = '', size: bytes = 0, raftLag = 0, roundTripMs } = member
  const time = roundTripMs === undefined ? 'late' : `${roundTripMs.toFixed(1)} ms`
  const figures = `${version}  ${size(bytes)}  ${time}  lag ${number(raftLag)}`
  return [who, figures, ['bad', troubles.map((trouble) => `  ${trouble}`).join('')]]
}

const samplesShown = 60

/** Writes a second, and how long the slowest member took to answer. */
function curves(samples: readonly Sample[]): Spans[] {
  const last = samples.slice(-samplesShown - 1)
  const writes = last.slice(1).map(({ revision, time }, at) => {
    const before = last[at]
    if (revision === null || before?.revision === null || before === undefined) return undefined
    return ((revision - before.revision) * 1000) / Math.max(1, time - before.time)
  })
  const slowest = last.slice(1).map(({ members }) => {
    const times = Object.values(members).flatMap((one) => (one === null ? [] : [one.roundTripMs]))
    return times.length === 0 ? undefined : Math.max(...times)
  })
  return [
    [` ${padded('Writes a second', 18)}`, ...curve(writes, (one) => number(Math.round(one)))],
    [` ${padded('Slowest answer', 18)}`, ...curve(slowest, (one) => `${one.toFixed(1)} ms`)],
  ]
}

const blocks = '▁▂▃▄▅▆▇█'

function curve(values: readonly (number | undefined)[], text: (value: number) => string): Spans {
  const last = values.at(-1)
  if (last === undefined) return [['faint', 'not known yet']]
  const most = Math.max(...values.map((value) => value ?? 0))
  const drawn = values.map((value) => {
    // A member that is away leaves a gap, not a zero.
    if (value === undefined) return ' '
    return blocks[Math.round((value / Math.max(most, 1e-9)) * (blocks.length - 1))]
  })
  return [['changed', drawn.join('')], `  ${text(last)}`, ['faint', `  at most ${text(most)}`]]
}

const signs = { ok: ['good', '✓'], warning: ['changed', '!'], failure: ['bad', '✗'] } as const

function findingLines(state: State): Spans[] {
  const { answer } = answerTo(state, 'findings', {})
  return (answer?.findings ?? []).flatMap(({ step, result, seen, remedy }): Spans[] => [
    [' ', signs[result], ` ${step}: ${seen}`],
    ...(remedy === undefined ? [] : [[`   ${remedy}`]]),
  ])
}

function accessLines({ isEnabled, problem, users, roles, leases }: Access): Spans[] {
  const state = isEnabled === undefined ? 'not known' : isEnabled ? 'on' : 'off'
  const grantText = (grant: Access['roles'][number]['grants'][number]): string => {
    const may = grant.canRead ? (grant.canWrite ? 'read and write' : 'read') : 'write'
    return `${may} ${grant.range === '' ? 'everything' : grant.range}`
  }
  return [
    [' ', ['door', `Authentication is ${state}`]],
    ...(problem === undefined ? [] : [[' ', ['bad', problem]] as const]),
    [],
    [' ', ['door', counted(users.length, 'user')]],
    ...users.map(({ name, roles: has }) => [` ${padded(name, 24)} ${has.join(', ')}`]),
    [],
    [' ', ['door', counted(roles.length, 'role')]],
    ...roles.map(({ name, grants }) => [
      ` ${padded(name, 24)} ${grants.map(grantText).join('; ')}`,
    ]),
    [],
    [' ', ['door', counted(leases.length, 'lease')]],
    ...leases.map(({ id, secondsLeft, keys }) => [
      ` ${padded(id, 24)} ${padded(left(secondsLeft), 12)} ${keys.join(', ')}`,
    ]),
  ]
}
