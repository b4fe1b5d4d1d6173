// Tests the output plan of command lines, without a server.
import { describe, expect, test } from 'vitest'
import { planOutput } from '../../../src/cli/output/plan.js'

const columns = [
  { name: 'key', value: () => 1 },
  { name: 'size', value: () => 1, isNamedOnly: true },
]
const withRows = { printable: columns, comparable: columns }

/** The declarations of `ls`, `role get`, `get`, `del`, `wait` and `defrag`. */
const commands = {
  list: { declared: withRows },
  text: { declared: { ...withRows, isSimpleText: true } },
  ownCount: { declared: withRows, countFlags: [] },
  deletion: { declared: withRows, countFlags: [], filtersRows: false },
  onlyConditions: { declared: { printable: [], comparable: columns }, countFlags: [] },
  noRows: { declared: undefined, countFlags: [], filtersRows: false },
}

/** `flags` has items such as `w=json` and `count-only`. `env=` stands for ETCDCTL_COLUMNS. */
function plan(command: keyof typeof commands, flags: string) {
  const given = new Map(flags.split(' ').map((flag) => flag.split(/=(.*)/, 2) as [string, string]))
  const { declared, ...declaration } = commands[command]
  const request = {
    countFlags: ['count-only', 'exit-code'] as const,
    filtersRows: true,
    ...declaration,
    explicitFlags: new Set(given.keys()),
    values: {
      countOnly: given.has('count-only'),
      exitCode: given.has('exit-code'),
      where: given.has('where') ? [given.get('where')] : undefined,
    },
    writeOut: given.get('w') ?? 'simple',
    columns: (given.get('columns') ?? given.get('env'))?.split(',').filter(Boolean) ?? [],
  }
  const needsDeclaration = given.has('columns') || given.has('where')
  const { format, refusal, ...planned } = planOutput(
    request,
    needsDeclaration ? declared : undefined,
  )
  const refused = refusal && `${refusal.moment}: ${refusal.error.message}`
  return { ...planned, format: format.name, refused }
}

describe('a line that is accepted', () => {
  const plain = {
    columns: [],
    isGrouped: false,
    conditions: [],
    requirements: [],
    limit: 0,
    isCountOnly: false,
    needsRow: false,
    isRaw: false,
  }
  const where = { conditions: ['key=a'] }

  test.each([
    ['list', '', { format: 'simple', isRaw: true }],
    ['list', 'w=json', { format: 'json', isRaw: true }],
    ['list', 'w=table', { format: 'table' }],
    ['list', 'columns=size', { format: 'tab-separated', columns: ['size'] }],
    ['list', 'columns=', { format: 'simple', isRaw: true }],
    ['list', 'w=csv columns=size', { format: 'csv', columns: ['size'] }],
    ['list', 'env=size', { format: 'simple', isRaw: true }],
    ['list', 'w=json env=size', { format: 'json', isRaw: true }],
    ['list', 'w=table env=size', { format: 'table', columns: ['size'] }],
    ['list', 'where=key=a', { format: 'simple', ...where }],
    ['list', 'w=json exit-code', { format: 'json', needsRow: true }],
    ['list', 'w=table env=size count-only', { format: 'count', isCountOnly: true }],
    ['list', 'w=json where=key=a count-only', { format: 'count', isCountOnly: true, ...where }],
    ['text', 'exit-code', { format: 'simple', needsRow: true }],
    ['text', 'w=table where=key=a', { format: 'table', ...where }],
    [
      'text',
      'where=key=a exit-code',
      { format: 'tab-separated', columns: ['key'], needsRow: true, ...where },
    ],
    ['ownCount', 'count-only exit-code', { format: 'simple', isRaw: true }],
    ['deletion', 'w=json where=key=a', { format: 'json', isRaw: true }],
    ['onlyConditions', 'w=json where=key=a', { format: 'json', isRaw: true, ...where }],
    ['noRows', 'w=table columns=key', { format: 'table', columns: ['key'] }],
  ] as const)('%s with "%s"', (command, flags, expected) => {
    expect(plan(command, flags)).toEqual({ ...plain, ...expected })
  })
})

test.each([
  ['list', 'w=json where=key=a', 'beforeNames: --where does not work with the format json'],
  ['list', 'w=fields where=key=a', 'beforeNames: --where does not work with the format fields'],
  ['list', 'w=tabel where=key=a', 'beforeNames: --where does not work with the format tabel'],
  ['text', 'where=key=a', 'afterNames: --where selects rows, but this command prints text'],
  ['noRows', 'columns=key', 'beforeConnecting: --columns does not work here'],
  ['onlyConditions', 'columns=key', 'beforeConnecting: --columns does not work here'],
  ['noRows', 'w=json columns=key', 'beforeConnecting: --columns does not work with the format'],
  ['list', 'w=tabel', 'beforeConnecting: unsupported output format'],
  ['list', 'w=tabel count-only', 'beforeConnecting: unsupported output format'],
  ['list', 'w=count', 'beforeConnecting: unsupported output format'],
  ['list', 'w=tab-separated', 'beforeConnecting: unsupported output format'],
] as const)('%s with "%s" is refused', (command, flags, refusal) => {
  expect(plan(command, flags).refused).toContain(refusal)
})
