// version: what this build stands in for. The number is that of the etcd tool whose interface it
// has, because that is what scripts decide by; --version has the version of tsctl, too.
import { apiVersion, etcdVersion, tsctlVersion } from '../../protocol/etcd/version.js'
import { defineCommand } from '../framework/command.js'
import type { ProgramName } from '../framework/program.js'

export const versionCommand = defineCommand({
  options: () => undefined,
  async run(ctx) {
    await ctx.write(versionText(ctx.program))
    // Scripts read the lines of etcdctl; a person wants to know this one, too.
    if (ctx.stderr.isTTY && ctx.program === 'tsctl') ctx.warn(tsctlVersionLine)
  },
})

/** For --version. The lines of `version` come first: scripts take the number from there. */
export const fullVersionText = (program: ProgramName): string =>
  `${versionText(program)}${tsctlVersionLine}`

const tsctlVersionLine = `tsctl version: ${tsctlVersion}\n`

function versionText(program: ProgramName): string {
  const tool = program === 'etcdutl' ? program : 'etcdctl'
  return `${tool} version: ${etcdVersion}\nAPI version: ${apiVersion}\n`
}
