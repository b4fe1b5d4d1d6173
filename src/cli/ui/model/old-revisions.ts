// old-revisions.ts: what old revisions take on a running cluster. Only a whole database tells that,
// so a member is asked for a copy of its own, once, and only when somebody wants it: a follower
// where there is one, as it has less to do than the leader.

import type { Source } from '../../../data/keyspace/source.js'
import type { CommandContext } from '../../framework/context.js'
import type { DatabaseCopy, Member } from './protocol.js'
import { ScreenError } from './screen-error.js'

export class OldRevisions {
  readonly #ctx: CommandContext
  readonly #members: () => Promise<readonly Member[]>
  readonly #ended = new AbortController()
  /** Undefined: nobody has asked for the copy. */
  source: Promise<Source> | undefined

  constructor(ctx: CommandContext, members: () => Promise<readonly Member[]>) {
    this.#ctx = ctx
    this.#members = members
  }

  /** What would be read, or has been. */
  async offer(): Promise<DatabaseCopy | undefined> {
    const member = asked(await this.#members())
    const { name, size, role = '' } = member ?? {}
    const revision = await (await this.source?.catch(() => undefined))?.revision()
    return name === undefined || size === undefined ? undefined : { name, role, size, revision }
  }

  /** A new one takes the place of the one before. */
  async read(): Promise<void> {
    const before = this.source
    const copy = this.#read()
    this.source = copy
    copy.catch(() => (this.source = undefined))
    await (await before?.catch(() => undefined))?.close()
    await copy
  }

  async close(): Promise<void> {
    this.#ended.abort()
    await (await this.source?.catch(() => undefined))?.close()
  }

  async #read(): Promise<Source> {
    const member = asked(await this.#members())
    if (member === undefined) throw new ScreenError('no member answers')
    const { files, random } = this.#ctx
    const { signal } = this.#ended
    const { copiedSource } = await import('../../../data/keyspace/copied-source.js')
    const connection = await this.#ctx.connect({ endpoints: [member.url] })
    try {
      return await copiedSource({ connection, files, random, signal })
    } finally {
      await connection.close()
    }
  }
}

/** Learners do not serve their database. */
const asked = (members: readonly Member[]): Member | undefined => {
  const there = members.filter(({ size, role }) => size !== undefined && role !== 'learner')
  return there.find(({ role }) => role === 'follower') ?? there[0]
}
