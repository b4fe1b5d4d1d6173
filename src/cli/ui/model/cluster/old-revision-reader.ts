// `OldRevisionReader` downloads a copy of the database from one member of a running cluster, so
// that a UI can show how much space old revisions use. etcd's API does not report that for
// individual keys. The copy is downloaded only at the user's request, and preferably from a
// follower, which has less work than the leader.

import type { Connection } from '../../../../connection/connect.js'
import type { Source } from '../../../../data/keyspace/sources/source.js'
import type { CommandContext } from '../../../command.js'
import { connectToMember } from '../../../runtime/cluster/member-endpoints.js'
import { listMembers } from '../../../runtime/cluster/member-survey.js'
import type { DatabaseCopy, MemberHealth } from '../protocol.js'
import { ScreenError } from '../screen-error.js'

export class OldRevisionReader {
  readonly #ctx: CommandContext
  readonly #members: () => Promise<readonly MemberHealth[]>
  readonly #abortController = new AbortController()
  #source: Promise<Source> | undefined

  constructor(ctx: CommandContext, members: () => Promise<readonly MemberHealth[]>) {
    this.#ctx = ctx
    this.#members = members
  }

  /** The downloaded copy, or undefined if none was requested. */
  get source(): Promise<Source> | undefined {
    return this.#source
  }

  /** Describes the copy that `download()` would fetch, or returns undefined if there is none. */
  async describeCopy(): Promise<DatabaseCopy | undefined> {
    const { name, size, role = '' } = chooseMember(await this.#members()) ?? {}
    return name === undefined || size === undefined ? undefined : { memberName: name, role, size }
  }

  /** Downloads a new copy, which replaces the previous one. */
  async download(): Promise<Source> {
    const discarding = this.discard()
    const copy = this.#fetchCopy()
    this.#source = copy
    copy.catch(() => {
      if (this.#source === copy) this.#source = undefined
    })
    await discarding
    return copy
  }

  /** Closes the copy, which deletes its file. */
  async discard(): Promise<void> {
    const copy = this.#source
    this.#source = undefined
    await (await copy?.catch(() => undefined))?.close()
  }

  close(): Promise<void> {
    this.#abortController.abort()
    return this.discard()
  }

  async #fetchCopy(): Promise<Source> {
    const member = chooseMember(await this.#members())
    if (member === undefined)
      throw new ScreenError('cannot copy the database: no member is responding')
    const { files, random } = this.#ctx
    const { signal } = this.#abortController
    const { openMemberCopy } = await import(
      '../../../../data/keyspace/sources/member-copy-source.js'
    )
    const connection = await connectTo(this.#ctx, member)
    try {
      return await openMemberCopy({ connection, files, random, signal })
    } finally {
      await connection.close()
    }
  }
}

async function connectTo(ctx: CommandContext, { id }: MemberHealth): Promise<Connection> {
  // A proxy lists itself, without an ID.
  if (id === '0') return ctx.connect({})
  const members = await listMembers(ctx, { timeoutMs: ctx.globals.commandTimeoutMs })
  const member = members.find(({ ID }) => ID === id)
  if (member === undefined) throw new ScreenError('cannot copy the database: the member has left')
  return (await connectToMember(ctx, { member, members, endpoints: await ctx.endpoints() }))
    .connection
}

/**
 * Chooses the member to download from. Learners are excluded because they do not serve snapshots.
 */
const chooseMember = (members: readonly MemberHealth[]): MemberHealth | undefined => {
  const candidates = members.filter(({ size, role }) => size !== undefined && role !== 'learner')
  return candidates.find(({ role }) => role === 'follower') ?? candidates[0]
}
