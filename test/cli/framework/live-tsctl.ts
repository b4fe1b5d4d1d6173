// live-tsctl.ts: command lines against one server, each answered by a line of text that a test can
// compare: exit code, standard output and the last line of standard error, as far as there are any.
import { run } from './run.js'

export type LiveTsctl = (...words: string[]) => Promise<string>

export const liveTsctl =
  (server: () => { endpoint: string }): LiveTsctl =>
  async (...words) => {
    const env = { ETCDCTL_ENDPOINTS: server().endpoint }
    const { code, stdout, stderr } = await run(words, { env, connection: 'real' })
    return [code, stdout.toString().trimEnd(), stderr.trimEnd().split('\n').at(-1)]
      .filter((part) => part !== '')
      .join(' | ')
  }
