// `tsctl move-leader <member>` transfers leadership to another member. Only the leader accepts this
// request, so the command first finds the leader among the endpoints.
import { isLeaderStatus } from '../../protocol/etcd/leader-status.js'
import { withEndpoint } from '../framework/cluster/endpoints.js'
import { defineCommand, UsageError } from '../framework/command.js'
import { type MemberRef, parseMemberRef, resolveMemberId } from './member/member-ref.js'

export const moveLeaderCommand = defineCommand({
  declareArgs: (command) => command.argument('<transferee-member-id>'),
  options(_flags, args, line): MemberRef {
    const [text, ...rest] = args
    if (text === undefined || rest.length > 0) {
      throw new UsageError('move-leader command needs 1 argument')
    }
    return parseMemberRef(text, line, invalidIdError)
  },
  async run(ctx, options) {
    const toId = await resolveMemberId(ctx, options, invalidIdError)
    const budget = ctx.startCommandTimeout()
    const endpoints = await ctx.endpoints()
    for (const endpoint of endpoints) {
      const isDone = await withEndpoint(ctx, endpoint, async ({ maintenance }) => {
        const status = await maintenance.status(budget())
        if (!isLeaderStatus(status)) return false
        const request = { targetID: toId }
        const response = await maintenance.moveLeader(request, budget())
        const ids = { fromId: status.leader, toId }
        await ctx.print({ kind: 'moveLeader', response, ...ids })
        return true
      })
      if (isDone) return
    }
    if (endpoints.length === 0) await ctx.connect() // This throws the "no endpoints" error.
    throw new UsageError(`no leader endpoint given at [${endpoints.join(' ')}]`)
  },
})

const invalidIdError = (problem: string): UsageError => new UsageError(problem)
