// This module formats permissions and the changes of `auth import`, as rows and as lines:
//
//     + role shop: read /shared/
//     ~ user shop: + role shop
//     - user old
import type { AccessChange } from '../../../data/access/access-plan.js'
import type { CommandContext } from '../../command.js'
import { type ChangeMark, noChanges } from '../../output/changes/change-rows.js'
import type { Column } from '../../output/columns/column.js'
import { UnsupportedFormatError } from '../../output/result.js'
import { diffLineSpan } from '../../output/text/colors.js'
import { displayText } from '../../output/text/display-text.js'
import { formatGrant } from '../../output/text/grant-text.js'

/** Public format: a row of `auth export` in the formats that have columns. */
export interface AccessRow {
  readonly kind: 'role' | 'user' | 'authentication'
  readonly name?: string
  readonly detail?: string
}

export const accessColumns: readonly Column<AccessRow>[] = [
  {
    name: 'kind',
    kind: { words: ['role', 'user', 'authentication'] },
    isLeftAligned: true,
    value: ({ kind }) => kind,
  },
  { name: 'name', isLeftAligned: true, value: ({ name }) => name },
  { name: 'detail', isLeftAligned: true, value: ({ detail }) => detail },
]

interface ChangeRow extends AccessRow {
  readonly mark: ChangeMark
}

const changeNames = { '+': 'add', '-': 'delete', '~': 'change' }

export const changeColumns: readonly Column<ChangeRow>[] = [
  { name: 'change', isLeftAligned: true, value: ({ mark }) => changeNames[mark] },
  ...accessColumns,
]

export const displayName = (name: string): string => displayText(Buffer.from(name))

function toChangeRow(change: AccessChange): ChangeRow {
  switch (change.kind) {
    case 'addRole':
    case 'deleteRole':
      return { mark: change.kind === 'addRole' ? '+' : '-', kind: 'role', name: change.role }
    case 'grant':
    case 'revoke': {
      const mark = change.kind === 'grant' ? '+' : '-'
      return { mark, kind: 'role', name: change.role, detail: formatGrant(change.grant) }
    }
    case 'changeGrant': {
      const detail = `${formatGrant(change.grant)} (was ${change.before})`
      return { mark: '~', kind: 'role', name: change.role, detail }
    }
    case 'addUser': {
      const row = { mark: '+', kind: 'user', name: change.user } as const
      return change.hasPassword ? row : { ...row, detail: 'certificate only' }
    }
    case 'deleteUser':
      return { mark: '-', kind: 'user', name: change.user }
    case 'setPassword':
      return { mark: '~', kind: 'user', name: change.user, detail: 'new password' }
    case 'recreateUser': {
      const detail = `recreated ${change.hasPassword ? 'with its' : 'without a'} password`
      return { mark: '~', kind: 'user', name: change.user, detail }
    }
    case 'grantRole':
    case 'revokeRole': {
      const detail = `${change.kind === 'grantRole' ? '+' : '-'} role ${displayName(change.role)}`
      return { mark: '~', kind: 'user', name: change.user, detail }
    }
    case 'enable':
    case 'disable':
      return { mark: '~', kind: 'authentication', detail: `${change.kind}d` }
  }
}

/** Formats a row on one line, without its mark. */
export function formatAccessRow({ kind, name, detail }: AccessRow): string {
  const subject = name === undefined ? kind : `${kind} ${displayName(name)}`
  return detail === undefined ? subject : `${subject}: ${detail}`
}

export function formatChange(change: AccessChange): string {
  const row = toChangeRow(change)
  return `${row.mark} ${formatAccessRow(row)}`
}

/** Throws if `printChanges` would fail because of --write-out or --columns. */
export async function checkChangeFormat({ out }: CommandContext): Promise<void> {
  if (!out.format.printsLists) throw UnsupportedFormatError.unsupportedResult(out.format.name)
  await out.selectRows(changeColumns)
}

export async function printChanges(
  ctx: CommandContext,
  changes: readonly AccessChange[],
): Promise<void> {
  await ctx.out.printRows(
    changeColumns,
    [changes.map(toChangeRow)],
    (out, row) => out.styled([diffLineSpan(row.mark), ` ${formatAccessRow(row)}\n`]),
    noChanges,
  )
}
