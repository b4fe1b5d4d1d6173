// This module records the access files of a release's fixtures: one that the release imports, and
// the one that it exports afterwards.
import { mkdir, writeFile } from 'node:fs/promises'
import path from 'node:path'
import { runTsctl, startServerProcess } from '../../test/support/servers/server-process.js'

const accessFile = `enabled: true
roles:
  shop:
    - readwrite: /shop/
    - read: { key: /mode }
    - write: { prefix: job- }
    - read: { from: a, to: c }
    - read: { from: x }
  bytes:
    - read: { keyBase64: /w== }
    - write: { prefixBase64: /gA= }
    - read: { fromBase64: 8A==, toBase64: +A== }
  all:
    - read: { prefix: "" }
users:
  root: { roles: [root], passwordFrom: { env: ETCDCTL_PASSWORD } }
  shop: { roles: [shop, bytes], passwordFrom: { file: password.txt } }
  audit: { roles: [all], certificateOnly: true }
`

const commandLines = [
  ...['user list', 'user get shop', 'user get audit'],
  ...['role list', 'role get shop', 'role get all'],
]

export async function recordAccess({
  target,
  work,
}: Record<'target' | 'work', string>): Promise<void> {
  const cwd = path.join(target, 'access')
  await mkdir(cwd, { recursive: true })
  await writeFile(path.join(cwd, 'access.yaml'), accessFile)
  await writeFile(path.join(cwd, 'password.txt'), 'from-a-file\n')
  await using server = await startServerProcess([`--data-dir=${path.join(work, 'access')}`])
  const env = {
    ETCDCTL_ENDPOINTS: server.endpoint,
    ETCDCTL_USER: 'root',
    ETCDCTL_PASSWORD: 'secret',
  }
  async function tsctl(line: string): Promise<string> {
    const { code, stdout, stderr } = await runTsctl(line.split(' '), { env, cwd })
    if (code !== 0) throw new Error(`tsctl ${line} exited with ${code}: ${stderr}`)
    return stdout
  }
  await tsctl('auth import access.yaml')
  await writeFile(path.join(cwd, 'exported.yaml'), await tsctl('auth export'))
  const outputs: Record<string, string> = {}
  for (const line of commandLines) outputs[line] = await tsctl(line)
  await writeFile(path.join(cwd, 'outputs.json'), `${JSON.stringify(outputs, null, 2)}\n`)
}
