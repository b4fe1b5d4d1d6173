// transcript.ts: examples as a user types them in a shell, with what they print. Each page has a
// server of its own and an empty folder, so that its examples always see the same. A line that is
// only a command of tsctl runs in this process, which is much faster; the others get a shell.
import { spawn } from 'node:child_process'
import { mkdtemp, rm, symlink } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import path from 'node:path'
import { run } from '../cli/framework/run.js'
import { startEmbedded } from '../support/embedded.js'

const tool = path.join(import.meta.dirname, '../../bin/tsctl.js')

/** Nothing that a shell would change, and no command behind ` -- `: that would print past us. */
const plain = /^tsctl(?!.* -- )( +('[^']*'|"[^"$`\\]*"|[\w@%+=:,./-])+)+$/

/**
 * Runs the lines of each example, one example after the other, and gives a transcript for each:
 * lines with `$ ` in front were typed, the others printed. Every port reads 23790, which is
 * as long as a free one, so that tables stay straight. One call at a time: it changes the folder
 * of this process.
 */
export async function transcripts(examples: readonly (readonly string[])[]): Promise<string[]> {
  // With a port for peers, which needs a disk: a member that has none cannot take in another.
  await using server = await startEmbedded({ config: { listenPeerUrls: ['http://127.0.0.1:0'] } })
  await grantLease(server.endpoint)
  const home = process.cwd()
  const dir = await mkdtemp(path.join(tmpdir(), 'manual-'))
  try {
    await symlink(tool, path.join(dir, 'tsctl'))
    const env: Record<string, string> = {
      ...(process.env as Record<string, string>),
      // A password takes long to hash where much else runs.
      ETCDCTL_COMMAND_TIMEOUT: '60s',
      PATH: `${dir}:${process.env.PATH}`,
      HOME: dir,
      // Contexts of whoever runs this are neither used nor changed.
      XDG_CONFIG_HOME: path.join(dir, '.config'),
      TSCTL_CONTEXT: '',
      ETCDCTL_ENDPOINTS: `127.0.0.1:${server.port}`,
    }
    process.chdir(dir)
    const printed: string[] = []
    for (const example of examples) {
      let text = ''
      for (const command of commandsOf(example)) {
        text += `$ ${command}\n${ended(await output(command, env))}`
      }
      printed.push(text.replaceAll(`:${server.port}`, ':23790'))
    }
    return printed
  } finally {
    process.chdir(home)
    await rm(dir, { recursive: true, force: true })
  }
}

/** The one that examples name: a lease of `lease grant` has an ID that nobody can foresee. */
async function grantLease(endpoint: string): Promise<void> {
  const body = JSON.stringify({ ID: String(0x32695410dcc0ca06n), TTL: 3600 })
  await fetch(`http://${endpoint}/v3/lease/grant`, { method: 'POST', body })
}

/** Lines that belong together: a backslash at the end, or a text up to the line END. */
function commandsOf(lines: readonly string[]): string[] {
  const commands: string[] = []
  let isOpen = false
  for (const line of lines) {
    if (isOpen) commands.push(`${commands.pop()}\n${line}`)
    else commands.push(line)
    isOpen = line.endsWith('\\') || (line !== 'END' && /<<END/.test(commands.at(-1) ?? ''))
  }
  return commands
}

const ended = (text: string): string => (text === '' || text.endsWith('\n') ? text : `${text}\n`)

/** Standard output and standard error of one line. */
async function output(line: string, env: Record<string, string>): Promise<string> {
  const [, unset] = /^unset (\w+)$/.exec(line) ?? []
  if (unset !== undefined) delete env[unset] // for the lines after it, too
  if (plain.test(line)) {
    const [, ...words] = line.match(/('[^']*'|"[^"]*"|[^ ])+/g) ?? []
    const argv = words.map((word) => word.replace(/'([^']*)'|"([^"]*)"/g, '$1$2'))
    return (await run(argv, { env, connection: 'real' })).shown
  }
  const child = spawn('bash', ['-c', `exec 2>&1\n${line}`], { env })
  child.stdin.end()
  const pieces: Buffer[] = []
  for await (const piece of child.stdout) pieces.push(piece)
  return Buffer.concat(pieces).toString()
}

/**
 * What differs from run to run: ids, hashes, times, sizes, dates, who leads, and the order of
 * members, which stand by their ids.
 */
export const masked = (text: string): string =>
  text
    .replace(/[^\s",]+:\d+(,[^\s",]+:\d+)+/g, (list) => list.split(',').sort().join())
    .replace(/\b(leader|follower) +healthy/g, 'ROLE healthy')
    .replace(/\b[0-9a-f]{12,16}\b/g, 'ID')
    .replace(/\| [0-9a-f]{5,8} \|/g, '| HASH |')
    .replace(/\b\d{12,20}\b/g, 'NUMBER')
    .replace(/\b\d{4}-\d\d-\d\d\b/g, 'DATE')
    .replace(/\b\d+(\.\d+)?(ns|µs|ms|s)\b/g, 'TIME')
    .replace(/ +/g, ' ')
    .replace(/-+/g, '-')
