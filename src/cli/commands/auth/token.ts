// `auth token` logs in and prints the token, so that the later commands of a script need no login.

import type { Connection } from '../../../connection/connect.js'
import { errorMessage } from '../../../platform/error-message.js'
import { type CommandContext, CommandError, UsageError } from '../../command.js'
import type { Settings } from '../../command-line/flags/global-flags.js'
import { settingsWithoutToken } from '../../command-line/flags/settings.js'
import { userNameOf } from '../../runtime/cluster/connect-options.js'
import { resolveContextCredentials } from '../../runtime/command-run/other-cluster.js'
import { recordToken } from '../../runtime/contexts/issued-tokens.js'

export async function printToken(ctx: CommandContext): Promise<void> {
  // The token of an earlier run is ignored, because it cannot be exchanged for a new one.
  const settings = settingsWithoutToken(ctx.settings, ctx.env)
  const { options, context } = settings
  if (options.user.isEmpty)
    throw new UsageError('auth token needs a user: pass --user, or set ETCDCTL_USER')
  const { token, userName, abilities } = await logIn(ctx, settings)
  if (userName === undefined) {
    const message = `the password of user ${userNameOf(options)} is missing or empty`
    throw new CommandError(message)
  }
  if (token === undefined) await abilities.require('auth', ctx.commandTimeout())
  // An empty variable counts as unset, so the same script works on a cluster without users.
  if (token === undefined) return ctx.warning('authentication is disabled, so there is no token')
  if (context !== undefined) {
    await recordToken(
      { token, options },
      { env: ctx.env, wallMs: ctx.clock.wall(), files: ctx.files },
    ).catch((error: unknown) =>
      ctx.warning(
        `commands that name the context ${context.name} will still log in, because the token ` +
          `cannot be recorded: ${errorMessage(error)}`,
      ),
    )
  }
  await ctx.out.write(`${token.reveal()}\n`)
}

async function logIn(ctx: CommandContext, settings: Settings): Promise<Connection> {
  const connection = await ctx.connect()
  const usesEarlierToken = connection.userName === undefined && connection.token !== undefined
  if (!usesEarlierToken) return connection
  const user = await resolveContextCredentials(settings, {
    env: ctx.env,
    password: ctx.input.promptPassword,
  })
  return ctx.connect({ user, token: undefined })
}
