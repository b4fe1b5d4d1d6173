// old-revisions.ts: what old revisions take on a running cluster. Only a whole database tells that,
// so a member is asked for a copy of its own, once, and only when somebody wants it: a follower
// where there is one, as it has less to do than the leader.

import type { Source } from '../../../data/keyspace/source.js'
import type { CommandContext } from '../../framework/command.js'
import type { DatabaseCopy, MemberHealth } from './protocol.js'
import { ScreenError } from './screen-error.js'

export class OldRevisionReader {
  readonly #ctx: CommandContext
  readonly #members: () => Promise<readonly MemberHealth[]>
  readonly #abortController = new AbortController()
  /** Undefined: nobody has asked for the copy. */
  source: Promise<Source> | undefined

  constructor(ctx: CommandContext, members: () => Promise<readonly MemberHealth[]>) {
    this.#ctx = ctx
    this.#members = members
  }

  /** What would be read, or has been. */
  async describeCopy(): Promise<DatabaseCopy | undefined> {
    const member = chooseMember(await this.#members())
    const { name, size, role = '' } = member ?? {}
    const revision = await (await this.source?.catch(() => undefined))?.revision()
    return name === undefined || size === undefined ? undefined : { name, role, size, revision }
  }

  /** A new one takes the place of the one before. */
  async download(): Promise<void> {
    const previousCopy = this.source
    const copy = this.#fetchCopy()
    this.source = copy
    copy.catch(() => (this.source = undefined))
    await (await previousCopy?.catch(() => undefined))?.close()
    await copy
  }

  async close(): Promise<void> {
    this.#abortController.abort()
    await (await this.source?.catch(() => undefined))?.close()
  }

  async #fetchCopy(): Promise<Source> {
    const member = chooseMember(await this.#members())
    if (member === undefined) throw new ScreenError('no member answers')
    const { files, random } = this.#ctx
    const { signal } = this.#abortController
    const { openMemberCopy } = await import('../../../data/keyspace/member-copy-source.js')
    const connection = await this.#ctx.connect({ endpoints: [member.url] })
    try {
      return await openMemberCopy({ connection, files, random, signal })
    } finally {
      await connection.close()
    }
  }
}

/** Learners do not serve their database. */
const chooseMember = (members: readonly MemberHealth[]): MemberHealth | undefined => {
  const candidates = members.filter(({ size, role }) => size !== undefined && role !== 'learner')
  return candidates.find(({ role }) => role === 'follower') ?? candidates[0]
}
