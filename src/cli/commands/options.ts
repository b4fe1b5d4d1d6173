// `tsctl options` prints the global flags, which the help of individual commands omits.
import { defineCommand, etcdctl } from '../command.js'
import { formatGlobalFlags } from '../help/help.js'

export const optionsCommand = defineCommand({
  origin: etcdctl(),
  options: () => undefined,
  run: (ctx) => ctx.out.write(formatGlobalFlags(ctx.out.terminalWidth)),
})
