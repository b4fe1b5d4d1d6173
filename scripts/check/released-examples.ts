// This script runs the examples in the last release's manual and help with that release and with
// this build, with and without TSCTL_STRICT=1. It exits with 1 if a line succeeds only there,
// unless `brokenExamples` lists the line.
import '../../test/support/s3/aws-isolation.mjs'
import { spawn } from 'node:child_process'
import { once } from 'node:events'
import { existsSync } from 'node:fs'
import { mkdtemp, readdir, readFile, rm, writeFile } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import path from 'node:path'
import { pathToFileURL } from 'node:url'
import { findLastRelease } from '../../bench/harness/last-release.js'
import type { ManualPage } from '../../src/cli/help/page.js'
import { findExamples, grantExampleLease, joinCommandLines } from '../../test/docs/examples.js'
import { isolatedEnvironment } from '../../test/support/runner/isolated-environment.mjs'
import { startEmbedded } from '../../test/support/servers/embedded.js'

interface BrokenExample {
  /** The command as the last release's manual has it. */
  readonly command: string
  /** The text that announces the break, in the page "Refusals" or in the newest upgrade steps. */
  readonly announcement: string
  /** What that text says to type. It runs after `command` has failed, and must succeed. */
  readonly replacement: string
}

/** The examples that this build breaks on purpose. An entry whose command does not break fails. */
const brokenExamples: readonly BrokenExample[] = []

const root = path.join(import.meta.dirname, '../..')

/** Returns the page "Refusals" and the newest upgrade steps. */
async function readAnnouncements(): Promise<string> {
  const read = (file: string) => readFile(path.join(root, file), 'utf8')
  const [, section = ''] = (await read('CHANGELOG.md')).split(/^### Upgrade steps$/m)
  const [steps = ''] = section.split(/^#/m)
  return (await read('docs/reference/strict-mode.md')) + steps
}

/** Returns the commands of each page. */
async function readExamples(checkout: string): Promise<string[][]> {
  // The pages of 6727a91b are in the second folder.
  const files = ['help', 'framework/manual'].map((it) => `${checkout}/src/cli/${it}/pages.ts`)
  const help = pathToFileURL(files.find((it) => existsSync(it)) ?? '')
  const pages: Record<string, ManualPage> = (await import(help.href)).pages
  // A group's examples are not meant to be run: some never end, and some write to absolute paths.
  const isGroup = (name: string) => Object.keys(pages).some((it) => it.startsWith(`${name} `))
  const commandPages = Object.entries(pages).filter(([name]) => !isGroup(name))
  const scripts = commandPages.map(([, { examples = [] }]) =>
    examples.flatMap((it) => (it.skipReason ? [] : [...it.setupCommands, ...it.commands])),
  )
  const docs = path.join(checkout, 'docs')
  for (const name of ['../README.md', ...(await readdir(docs, { recursive: true }))]) {
    // The reference of the commands repeats the help.
    if (!name.endsWith('.md') || path.basename(name) === 'commands.md') continue
    const examples = findExamples(await readFile(path.join(docs, name), 'utf8'))
    scripts.push(examples.flatMap(({ input }) => input))
  }
  return scripts.filter((lines) => lines.length > 0).map(joinCommandLines)
}

/** The addresses of the examples become closed ports of this machine. */
const toLoopback = (command: string): string =>
  command.replace(/10\.0\.0\.(\d):\d+/g, '127.0.0.1:$1')

/** A command that hangs gets the exit code 124. */
const launcherScript = '#!/bin/sh\nexec timeout --kill-after=5 300 "$EXAMPLE_PROGRAM" "$@"\n'

/** Returns the shell code that runs a command, and appends its outcome to ~/.codes. */
function toScript(command: string, broken: readonly BrokenExample[]): string {
  const replacement = broken.find((it) => it.command === command)?.replacement
  if (replacement === undefined) return `${command}\necho $? >> ~/.codes`
  // The replacement also leaves the data that the next examples of the page need.
  const otherwise = `${replacement}\necho "$? of the replacement" >> ~/.codes`
  return `if ${command}\nthen echo 0 >> ~/.codes\nelse ${otherwise}\nfi`
}

/** Returns the outcome of each command. The context `prod` names a second server. */
async function runExamples(
  commands: readonly string[],
  { checkout, strict }: { checkout: string; strict: string },
) {
  const broken = checkout === root ? brokenExamples : []
  const config = { listenPeerUrls: ['http://127.0.0.1:0'], unsafeNoFsync: true }
  await using server = await startEmbedded({ config })
  await using prod = await startEmbedded({ config: { ...config, initialClusterToken: 'prod' } })
  await grantExampleLease(server.endpoint)
  const home = await mkdtemp(path.join(tmpdir(), 'examples-'))
  try {
    await writeFile(path.join(home, 'tsctl'), launcherScript, { mode: 0o755 })
    const env = {
      ...isolatedEnvironment({ home, inherit: ['AWS_EC2_METADATA_DISABLED', 'AWS_ENDPOINT_URL'] }),
      PATH: `${home}:${process.env.PATH}`,
      EXAMPLE_PROGRAM: path.join(checkout, 'dist/bin/tsctl'),
      ETCDCTL_ENDPOINTS: server.endpoint,
      TSCTL_STRICT: strict,
    }
    const script = [
      'tsctl context set staging',
      'ETCDCTL_ENDPOINTS= tsctl context use staging',
      `tsctl context set prod --endpoints ${prod.endpoint}`,
      ...commands.map((command) => toLoopback(toScript(command, broken))),
    ].join('\n')
    await once(spawn('bash', ['-c', script], { env, cwd: home, stdio: 'ignore' }), 'exit')
    return (await readFile(path.join(home, '.codes'), 'utf8')).trim().split('\n')
  } finally {
    await rm(home, { recursive: true, force: true })
  }
}

const release = findLastRelease()
if (release === undefined) throw new Error('this clone lacks the last release')
const announcements = await readAnnouncements()
for (const { announcement } of brokenExamples) {
  if (!announcements.includes(announcement))
    throw new Error(`neither the refusals nor the upgrade steps have "${announcement}"`)
}
const staleCommands = new Set(brokenExamples.map(({ command }) => command))
let successCount = 0
let regressionCount = 0
for (const commands of await readExamples(release.folder)) {
  for (const strict of ['', '1']) {
    const [before = [], after = []] = await Promise.all(
      [release.folder, root].map((checkout) => runExamples(commands, { checkout, strict })),
    )
    for (const [index, command] of commands.entries()) {
      if (before[index] !== '0') continue
      successCount++
      if (after[index] === '0') continue
      staleCommands.delete(command)
      if (after[index] === '0 of the replacement') continue
      regressionCount++
      console.log(`exit code ${after[index]}: TSCTL_STRICT=${strict} ${command}`)
    }
  }
}
for (const command of staleCommands) console.log(`listed, but not a broken example: ${command}`)
console.log(
  `${successCount} lines succeed in ${release.name}; ${regressionCount} of them fail here`,
)
process.exitCode = regressionCount > 0 || staleCommands.size > 0 || successCount === 0 ? 1 : 0
