// `tsctl version` prints the version of etcdctl (or etcdutl) that this build is compatible with,
// because scripts make decisions based on that number. `--version` also prints the version of
// tsctl.
import { apiVersion, etcdVersion, tsctlVersion } from '../../protocol/etcd/version.js'
import { defineCommand, etcdctl } from '../command.js'
import type { ProgramName } from '../command-line/arguments/program.js'

/** The build replaces this name. It is undefined when the source runs directly. */
declare const BUILT_COMMIT: string | undefined
/** Only the single executable has this name. It is `aot`, `aot-hardened` or `bytecode`. */
declare const BUILT_COMPILATION: string | undefined

export const versionCommand = defineCommand({
  origin: etcdctl(),
  options: () => undefined,
  async run(ctx) {
    // Scripts parse etcdctl's lines, so only a terminal also gets the tsctl version.
    const isFull = ctx.out.isTerminal && ctx.program === 'tsctl'
    await ctx.out.write(
      isFull ? formatFullVersion('tsctl', ctx.out) : formatEtcdVersion(ctx.program),
    )
  },
})

/**
 * Returns the output of --version. It begins with the lines that the `version` command prints,
 * because scripts read the version number from the first line.
 */
export function formatFullVersion(program: ProgramName, { isTerminal }: { isTerminal: boolean }) {
  const build = isTerminal ? formatBuild() : ''
  return `${formatEtcdVersion(program)}tsctl version: ${tsctlVersion}\n${build}`
}

function formatBuild(): string {
  const commit = typeof BUILT_COMMIT === 'string' ? BUILT_COMMIT : ''
  const commitLine = commit === '' ? '' : `Git commit: ${commit}\n`
  if (typeof BUILT_COMPILATION !== 'string') return commitLine
  return `${commitLine}Build: ${BUILT_COMPILATION}, Bun ${process.versions.bun}\n`
}

function formatEtcdVersion(program: ProgramName): string {
  const tool = program === 'etcdutl' ? program : 'etcdctl'
  return `${tool} version: ${etcdVersion}\nAPI version: ${apiVersion}\n`
}
