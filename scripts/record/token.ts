// This module records a context, a token that `auth token` has printed for it, and the hash by
// which later commands recognize that token.
import { writeFile } from 'node:fs/promises'
import path from 'node:path'
import { runTsctl, startServerProcess } from '../../test/support/servers/server-process.js'

export async function recordToken({
  target,
  work,
}: Record<'target' | 'work', string>): Promise<void> {
  const folder = path.join(target, 'token')
  await using server = await startServerProcess([`--data-dir=${path.join(work, 'token')}`])
  async function tsctl(line: string): Promise<string> {
    const env = { XDG_CONFIG_HOME: folder, XDG_STATE_HOME: folder }
    const { code, stdout, stderr } = await runTsctl(line.split(' '), { env })
    if (code !== 0) throw new Error(`tsctl ${line} exited with ${code}: ${stderr}`)
    return stdout
  }
  for (const line of ['user add root:secret', 'auth enable'])
    await tsctl(`${line} --endpoints ${server.endpoint}`)
  await tsctl(`context set prod --endpoints ${server.endpoint} --user root`)
  const token = await tsctl('auth token --context prod --password secret')
  await writeFile(path.join(folder, 'token.txt'), token)
}
