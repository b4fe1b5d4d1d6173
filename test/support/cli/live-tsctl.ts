// This helper runs commands against one server and summarizes each run in a string that a test can
// compare: the exit code, standard output and the last line of standard error, omitting empty
// parts.
import { run } from './run.js'

export type LiveTsctl = (...args: string[]) => Promise<string>

export const liveTsctl =
  (server: () => { endpoint: string }): LiveTsctl =>
  async (...args) => {
    const env = { ETCDCTL_ENDPOINTS: server().endpoint }
    const { code, stdout, stderr } = await run(args, { env, connection: 'real' })
    return [code, stdout.toString().trimEnd(), stderr.trimEnd().split('\n').at(-1)]
      .filter((part) => part !== '')
      .join(' | ')
  }
