// A command keeps its shared connection even if the login has failed. This module wraps a
// `CommandContext` so that a UI, which outlasts an outage, connects again after such a failure.

import type { Connection } from '../../../../connection/connect.js'
import type { CommandContext } from '../../../command.js'

export function withReconnection(ctx: CommandContext): CommandContext {
  let shared: Promise<Connection> | undefined
  let hasFailed = false
  const connect: CommandContext['connect'] = (overrides) => {
    if (overrides !== undefined) return ctx.connect(overrides)
    // Any overrides, even empty ones, open a new connection.
    shared ??= ctx.connect(hasFailed ? {} : undefined).catch((error) => {
      shared = undefined
      hasFailed = true
      throw error
    })
    return shared
  }
  return Object.create(ctx, { connect: { value: connect } })
}
