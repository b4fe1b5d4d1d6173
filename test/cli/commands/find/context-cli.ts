// A test helper that runs commands in a context `prod`, which names a cluster and its backup.
import path from 'node:path'
import type { BackedUpCluster } from '../../../support/backups/backed-up-cluster.js'
import { type RunOptions, run } from '../../../support/cli/run.js'

export type ContextCli = Awaited<ReturnType<typeof createContextCli>>

/** In the output, the backup's folder is `B` and every time is `TIME`. */
export async function createContextCli({ dir, endpoint, folder }: BackedUpCluster) {
  const env = { XDG_CONFIG_HOME: path.join(dir, 'config'), NO_COLOR: '1', PAGER: '' }
  await run(['context', 'set', 'prod', '--endpoints', endpoint, '--backup', folder], { env })
  const shorten = (text: unknown): string =>
    String(text)
      .replaceAll(folder, 'B')
      .replace(/\d{4}-\d\d-\d\d \d\d:\d\d:\d\d/g, 'TIME')
  return async (line: string, options: RunOptions = {}) => {
    const argv = ['--context', 'prod', ...line.split(' ')]
    const { code, stdout, stderr } = await run(argv, { env, connection: 'real', ...options })
    return { code, stdout: shorten(stdout), stderr: shorten(stderr) }
  }
}

/** The options for a terminal at which `reply` is typed. */
export const onTerminal = (reply = ''): RunOptions => ({ terminal: { columns: 120 }, stdin: reply })
