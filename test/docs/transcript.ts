// Runs examples from the manual as a user would type them in a shell, and records their output.
// Each page gets its own server and an empty directory, so that its examples are reproducible.

import { spawn } from 'node:child_process'
import { symlink } from 'node:fs/promises'
import path from 'node:path'
import { longTimeoutEnv } from '../support/cli/run.js'
import { temporaryDir } from '../support/disks/temporary-dir.js'
import { programFile } from '../support/programs/program.js'
import { startEmbedded } from '../support/servers/embedded.js'
import { grantExampleLease, joinCommandLines } from './examples.js'

/**
 * Runs the examples in order and returns a transcript for each, in which input lines start with `$
 * `. The server's port is replaced by 23790, which has as many digits as an ephemeral port, so that
 * tables stay aligned.
 */
export async function recordTranscripts(
  examples: readonly (readonly string[])[],
): Promise<string[]> {
  // The server needs a peer port, and therefore a disk, so that examples can add a member.
  await using server = await startEmbedded({
    config: { listenPeerUrls: ['http://127.0.0.1:0'], unsafeNoFsync: true },
  })
  await grantExampleLease(server.endpoint)
  await using tempDir = temporaryDir('manual-')
  const { dir } = tempDir
  await symlink(programFile, path.join(dir, 'tsctl'))
  const env: Record<string, string> = {
    ...(process.env as Record<string, string>),
    ...longTimeoutEnv,
    PATH: `${dir}:${process.env.PATH}`,
    HOME: dir,
    // The contexts of the user who runs the tests are neither used nor changed.
    XDG_CONFIG_HOME: path.join(dir, '.config'),
    ETCDCTL_ENDPOINTS: `127.0.0.1:${server.port}`,
  }
  delete env.TSCTL_CONTEXT
  const printed: string[] = []
  for (const example of examples) {
    let text = ''
    for (const command of joinCommandLines(example)) {
      text += `$ ${command}\n${withFinalNewline(await runCommand(command, { cwd: dir, env }))}`
    }
    printed.push(text.replaceAll(`:${server.port}`, ':23790'))
  }
  return printed
}

const withFinalNewline = (text: string): string =>
  text === '' || text.endsWith('\n') ? text : `${text}\n`

/** Runs one command and returns its standard output and standard error. */
async function runCommand(
  line: string,
  { cwd, env }: { cwd: string; env: Record<string, string> },
): Promise<string> {
  const [, unset] = /^unset (\w+)$/.exec(line) ?? []
  if (unset !== undefined) delete env[unset] // The variable also stays unset for later lines.
  const child = spawn('bash', ['-c', `exec 2>&1\n${line}`], { cwd, env })
  child.stdin.end()
  const chunks: Buffer[] = []
  for await (const chunk of child.stdout) chunks.push(chunk)
  return Buffer.concat(chunks).toString()
}

/**
 * Masks what varies between runs: IDs, hashes, durations, dates, column widths, which member leads,
 * the order of members, which are sorted by ID, and whether a canceled downgrade had already
 * lowered the cluster version.
 */
export const maskVariableParts = (text: string): string =>
  text
    .replace(/[^\s",]+:\d+(,[^\s",]+:\d+)+/g, (list) => list.split(',').sort().join())
    .replace(/\b(leader|follower) +healthy/g, 'ROLE healthy')
    .replace(/(?<=Downgrade cancel success, cluster version )3\.[67]/, 'VERSION')
    .replace(/\b[0-9a-f]{12,16}\b/g, 'ID')
    .replace(/\| [0-9a-f]{5,8} \|/g, '| HASH |')
    .replace(/\b\d{12,20}\b/g, 'NUMBER')
    .replace(/\b\d{4}-\d\d-\d\d\b/g, 'DATE')
    .replace(/\b\d+(\.\d+)?(ns|µs|ms|s)\b/g, 'TIME')
    .replace(/\| TTL \|\n(?:[+|].*\n)+/g, (table) => table.replace(/\d+ \|$/gm, 'SECONDS |'))
    .replace(/ +/g, ' ')
    .replace(/-+/g, '-')
