// `auth import FILE` makes the users, roles and permissions of a cluster match an access file. It
// checks the file, the plan and the passwords before the first change, and sends only differences.

import path from 'node:path'
import type { Connection } from '../../../connection/connect.js'
import { isPasswordRejected } from '../../../connection/unnamed-errors.js'
import {
  findPatternGrants,
  type PatternGrant,
  parseAccessFile,
} from '../../../data/access/access-file.js'
import {
  type AccessChange,
  describeKeptPasswords,
  describeMissingPassword,
  planAccess,
} from '../../../data/access/access-plan.js'
import {
  applyAccessChange,
  findUsersWithPasswords,
  readClusterAccess,
} from '../../../data/access/cluster-access.js'
import { readPasswords, usersNeedingPasswords } from '../../../data/access/passwords.js'
import { createMistakeReporter } from '../../../data/documents/likely-mistakes.js'
import { formatCount } from '../../../platform/plural.js'
import { ExitCode } from '../../../platform/process/exit-codes.js'
import type { Secret } from '../../../platform/secret.js'
import { type CommandContext, CommandError, CommandExit } from '../../command.js'
import { findCaller, readCertificateUser } from '../../runtime/cluster/caller.js'
import { clusterName } from '../../runtime/cluster/cluster-context.js'
import { confirmAction } from '../../runtime/plans/execute-plan.js'
import { openDestination } from '../../runtime/sources/destination.js'
import { printNotices } from '../../runtime/sources/sources.js'
import { checkChangeFormat, displayName, formatChange, printChanges } from './access-rows.js'

export interface AuthImportOptions {
  /** The path of the access file, or `-` for standard input. */
  file: string
  dryRun: boolean
  exitCode: boolean
  prune: boolean
  force: boolean
  resetPasswords: boolean
  yes: boolean
}

export async function importAccess(ctx: CommandContext, options: AuthImportOptions): Promise<void> {
  const isPiped = options.file === '-'
  const reportMistake = createMistakeReporter(options, ctx.warning)
  const file = await parseAccessFile(
    await (isPiped ? ctx.input.readAll() : ctx.files.readFile(options.file)),
    isPiped ? 'standard input' : options.file,
    reportMistake,
  )
  const passwordDeps = { env: ctx.env, files: ctx.files, folder: path.dirname(options.file) }
  const { connection } = await openDestination(ctx)
  const call = ctx.commandTimeout()
  const current = await readClusterAccess(connection.auth, call)
  const resetUsers = options.resetPasswords ? current.users.keys() : []
  const resetPasswords = await readPasswords(file, resetUsers, passwordDeps)
  // A password can be tested only by logging in, which needs authentication to be enabled.
  const passwordResets = new Set(
    current.isEnabled ? await findRejectedPasswords(ctx, resetPasswords) : resetPasswords.keys(),
  )
  const certificateUsers = [...current.users.keys()].filter(
    (user) => file.users?.get(user)?.login === 'certificateOnly',
  )
  const passwordHolders =
    current.isEnabled && certificateUsers.length > 0
      ? await findUsersWithPasswords((await connectForLogins(ctx)).auth, certificateUsers, call)
      : certificateUsers
  const passwordUsers = [...current.users.keys()].filter(
    (user) => typeof file.users?.get(user)?.login === 'object',
  )
  const missingPasswords = current.isEnabled
    ? await findUsersWithoutPasswords(ctx, passwordUsers)
    : []
  // An unknown caller is safe: the plan then protects every user who has the role root.
  const certificateUser = await readCertificateUser(ctx)
  const rules = {
    prune: options.prune,
    passwordResets,
    unwantedPasswords: { users: passwordHolders, areRemoved: options.resetPasswords },
    missingPasswords,
    caller: findCaller(ctx, certificateUser),
    certificateUser,
  }
  const { changes, notices, refusal } = planAccess(current, file, rules)
  for (const pattern of findPatternGrants(file))
    (isNewWildcard(pattern, changes) ? reportMistake : ctx.warning)(pattern.message)
  if (options.dryRun) {
    await printChanges(ctx, changes)
    printNotices(ctx, notices)
    refuse('without --dry-run, this would fail', refusal)
    if (options.exitCode && changes.length > 0) throw new CommandExit(ExitCode.conditionNotMet)
    return
  }
  refuse('nothing changed', refusal)
  printNotices(ctx, notices)
  if (changes.length === 0) {
    return ctx.out.format.isText ? ctx.out.write('nothing to change\n') : printChanges(ctx, [])
  }
  // A password from a pipe can be read only once, so those that were read above are kept.
  const newUsers = usersNeedingPasswords(changes).filter((user) => !resetPasswords.has(user))
  const newPasswords = await readPasswords(file, newUsers, passwordDeps)
  const guardError = connection.guard?.refusal()
  if (guardError !== undefined) throw guardError
  await checkChangeFormat(ctx)
  if (!options.yes) await confirmLosses(ctx, changes)
  await applyChanges(ctx, connection, changes, new Map([...resetPasswords, ...newPasswords]))
  await printChanges(ctx, changes)
  if (!(file.enabled?.value ?? current.isEnabled)) return
  await verifyPasswords(
    ctx,
    [...resetPasswords].filter(([user]) => passwordResets.has(user)),
  )
  if (current.isEnabled || options.resetPasswords || current.users.size === 0) return
  // The import has enabled authentication, so these users can be tested only now.
  const { auth } = await connectForLogins(ctx)
  const users = await findUsersWithPasswords(auth, certificateUsers, call)
  const unwantedPasswords = { users, areRemoved: false }
  const input = { current: { ...current, isEnabled: true }, file }
  const problem = describeKeptPasswords({ ...input, rules: { ...rules, unwantedPasswords } })
  const missing = await findUsersWithoutPasswords(ctx, passwordUsers)
  refuse('the import is incomplete', problem ?? describeMissingPassword(missing))
}

/** An export may have a real final *, and the role root may do everything anyway. */
const isNewWildcard = (
  { role, grant, isWildcard }: PatternGrant,
  changes: readonly AccessChange[],
): boolean =>
  isWildcard &&
  role !== 'root' &&
  changes.some(
    (it) =>
      it.kind === 'grant' &&
      it.role === role &&
      it.grant.key.equals(grant.key) &&
      it.grant.range_end.equals(grant.range_end),
  )

function refuse(outcome: string, reason: string | undefined): void {
  if (reason !== undefined)
    throw new CommandError(`${outcome}: ${reason}`, { code: 'conditionNotMet' })
}

const connectForLogins = (ctx: CommandContext): Promise<Connection> =>
  ctx.connect({ user: undefined, token: undefined })

async function findUsersWithoutPasswords(
  ctx: CommandContext,
  users: readonly string[],
): Promise<string[]> {
  if (users.length === 0) return []
  const { auth } = await connectForLogins(ctx)
  const call = ctx.commandTimeout()
  const holders = new Set(await findUsersWithPasswords(auth, users, call))
  return users.filter((user) => !holders.has(user))
}

/** Returns the users who cannot log in with their passwords. */
async function findRejectedPasswords(
  ctx: CommandContext,
  passwords: Iterable<readonly [user: string, password: Secret]>,
): Promise<string[]> {
  const { auth } = await connectForLogins(ctx)
  const call = ctx.commandTimeout()
  const rejected: string[] = []
  for (const [name, password] of passwords) {
    const request = { name, password: password.reveal() }
    await auth.authenticate(request, call).catch((error: unknown) => {
      if (!isPasswordRejected(error)) throw error
      rejected.push(name)
    })
  }
  return rejected
}

/**
 * Throws if a user cannot log in with its new password. etcd accepts a new password for a
 * certificate-only user, but never lets that user log in with it.
 */
async function verifyPasswords(
  ctx: CommandContext,
  passwords: readonly (readonly [user: string, password: Secret])[],
): Promise<void> {
  if (passwords.length === 0) return
  const [user] = await findRejectedPasswords(ctx, passwords)
  if (user === undefined) return
  const problem = `user ${displayName(user)} cannot log in with its new password`
  const advice =
    'if the user was created with --no-password, etcd cannot add one: ' +
    'delete the user and import the file again'
  throw new CommandError(`${problem}; ${advice}`)
}

/**
 * Asks before users or roles are deleted, which importing an older file may not undo, and before
 * authentication is disabled.
 */
async function confirmLosses(ctx: CommandContext, changes: readonly AccessChange[]): Promise<void> {
  const countOf = (kind: AccessChange['kind']): number =>
    changes.filter((change) => change.kind === kind).length
  const deletion = (count: number, noun: string): string[] =>
    count === 0 ? [] : [`delete ${formatCount(count, noun)}`]
  const actions = [
    ...deletion(countOf('deleteUser'), 'user'),
    ...deletion(countOf('deleteRole'), 'role'),
    ...(countOf('disable') > 0 ? ['disable authentication'] : []),
  ]
  if (actions.length === 0) return
  if (ctx.isInteractive)
    ctx.writeStderr(changes.map((change) => `  ${formatChange(change)}\n`).join(''))
  const targetName = await clusterName(ctx)
  await confirmAction(ctx, { action: actions.join(' and '), targetName })
}

/** Applies the changes without printing them, so that a closed pipe cannot interrupt them. */
async function applyChanges(
  ctx: CommandContext,
  { auth }: Connection,
  changes: readonly AccessChange[],
  passwords: ReadonlyMap<string, Secret>,
): Promise<void> {
  const call = ctx.commandTimeout()
  for (const [index, change] of changes.entries()) {
    try {
      await applyAccessChange(auth, change, { call, passwords })
    } catch (error) {
      ctx.warning(
        `${index} of ${changes.length} changes were applied; run the command again to finish`,
      )
      ctx.warning(`the import stopped at this line of the plan:\n  ${formatChange(change)}`)
      throw error
    }
  }
}
