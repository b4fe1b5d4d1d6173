// options: the flags that every command takes, which help leaves out.
import { defineCommand } from '../framework/context.js'
import { globalFlagRows } from '../framework/help.js'

export const optionsCommand = defineCommand({
  options: () => undefined,
  run: (ctx) =>
    ctx.write(`The following options can be passed to any command:\n\n${globalFlagRows()}`),
})
