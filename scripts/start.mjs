// `npm start` runs the tutorial. It starts the bundled server on a free port with a temporary data
// directory, runs each tutorial command and shows its output, and then cleans up. With --keep, it
// leaves the server running and prints how to use it.
import { spawn } from 'node:child_process'
import { mkdtempSync, rmSync } from 'node:fs'
import os from 'node:os'
import path from 'node:path'
import { root } from '../packaging/options.mjs'
import { ensureBuilt, ensureInstalled } from '../packaging/prepare.mjs'
import { isolatedEnvironment } from '../test/support/runner/isolated-environment.mjs'

const keep = process.argv.includes('--keep')
const isTerminal = process.stdout.isTTY === true
const dim = (text) => (isTerminal ? `\u001b[2m${text}\u001b[22m` : text)
const bold = (text) => (isTerminal ? `\u001b[1m${text}\u001b[22m` : text)
const print = (text) => process.stdout.write(`${text}\n`)

ensureInstalled()
ensureBuilt()

const directory = mkdtempSync(path.join(os.tmpdir(), 'tsctl-tutorial-'))
const tsctl = path.join(root, 'bin/tsctl.js')
/** The command that runs tsctl from the current directory. */
const command = `node ${path.relative(process.cwd(), tsctl) || tsctl}`
const children = new Set()
let endpoint

process.once('SIGINT', () => stop(130))
process.once('SIGTERM', () => stop(143))
try {
  const server = await startServer()
  await tutorial()
  if (keep) {
    keepServing(server)
  } else {
    await finish(0)
    printNextSteps()
  }
} catch (error) {
  print(`\nthe tutorial stopped: ${error.message}`)
  await finish(1)
}

async function tutorial() {
  print(`\n${bold('List the members of the cluster.')}`)
  await runAndShow('member list --write-out=table')

  print(`\n${bold('Store a key, read it back.')}`)
  await runAndShow('put mykey myvalue')
  await runAndShow('get mykey')

  print(`\n${bold('Watch the key in a second terminal while it changes in the first.')}`)
  await watchThreePuts()

  print(`\n${bold('A lease: its keys exist for as long as a client keeps it alive.')}`)
  const grantOutput = await runAndShow('lease grant 60')
  const id = /^lease ([0-9a-f]{16}) granted/.exec(grantOutput)?.[1]
  if (id === undefined) throw new Error(`no lease id in: ${grantOutput}`)
  await runAndShow('lease list')
  await runAndShow(`put mykey myvalue --lease=${id}`)
  await keepAliveOnce(id)
  await runAndShow(`lease revoke ${id}`)
  await runAndShow('get mykey')
  print(dim('(no output: the key was deleted with its lease)'))

  print(`\n${bold('When a lease expires, its keys are deleted.')}`)
  await showLeaseExpiry()

  print(`\n${bold('Save everything into a file.')}`)
  await runAndShow('snapshot save snapshot.db')

  print(`\n${bold('Beyond etcdctl: show the history of a key and restore it.')}`)
  const history = await runAndShow('history mykey')
  const [, revision] = /(\d+) PUT .*three\n/.exec(history) ?? []
  await runAndShow(`rollback mykey --from ${revision}`)
  await runAndShow('get mykey')
}

async function startServer() {
  const listen = '--listen-client-urls http://127.0.0.1:0 --listen-peer-urls http://127.0.0.1:0'
  const commandLine = `server ${listen} --data-dir data --log-level warn`
  print(`${dim('$')} tsctl ${commandLine}`)
  const server = start(commandLine.split(' '), { stderr: 'inherit', detached: keep })
  const line = await server.line((text) => text.startsWith('serving clients on '))
  endpoint = line.slice('serving clients on '.length).trim()
  print(line)
  return server
}

async function watchThreePuts() {
  // With --rev, the watch shows all three puts even if it connects after the first.
  const commandLine = `watch mykey --rev ${await nextRevision()}`
  print(`${dim('second terminal $')} tsctl ${commandLine}`)
  const watch = start(commandLine.split(' '))
  for (const value of ['one', 'two', 'three']) await runAndShow(`put mykey ${value}`)
  await watch.line((text) => text === 'three')
  await watch.stop()
  print(dim('second terminal:'))
  print(watch.text().trimEnd())
}

async function keepAliveOnce(id) {
  print(`${dim('$')} tsctl lease keep-alive ${id}`)
  const keepAlive = start(['lease', 'keep-alive', id])
  print(await keepAlive.line((text) => text.includes('keepalived')))
  print(dim('(repeats until it is stopped with Ctrl-C)'))
  await keepAlive.stop()
}

async function showLeaseExpiry() {
  const revision = await nextRevision()
  const grantOutput = await runAndShow('lease grant 2')
  const id = /^lease ([0-9a-f]{16})/.exec(grantOutput)?.[1]
  await runAndShow(`put session alive --lease=${id}`)
  print(`${dim('$')} tsctl watch session --rev ${revision}`)
  const watch = start(['watch', 'session', '--rev', String(revision)])
  // An event has three lines: its type, the key and the value, which is empty for a deletion.
  await watch.line((_, index, lines) => lines[index - 2] === 'DELETE')
  await watch.stop()
  print(watch.text().trimEnd())
}

/** Returns the revision that the next write will have. */
async function nextRevision() {
  const { header } = JSON.parse(await runSilently(['get', 'mykey', '--write-out=json']))
  return header.revision + 1
}

/** Prints a command, runs it to completion, and prints and returns its output. */
async function runAndShow(commandLine) {
  print(`${dim('$')} tsctl ${commandLine}`)
  const output = await runSilently(commandLine.split(' '), { stderr: 'inherit' })
  if (output !== '') print(output.trimEnd())
  return output
}

async function runSilently(args, options) {
  const child = start(args, options)
  const code = await child.ended
  if (code !== 0) throw new Error(`tsctl ${args.join(' ')} exited with ${code}`)
  return child.text()
}

/** Starts a tsctl process and collects its standard output. */
function start(args, { stderr = 'pipe', detached = false } = {}) {
  const child = spawn(process.execPath, [tsctl, ...args], {
    cwd: directory,
    env: { ...isolatedEnvironment({ home: directory }), ETCDCTL_ENDPOINTS: endpoint },
    stdio: ['ignore', 'pipe', stderr],
    detached,
  })
  children.add(child)
  let output = ''
  let onOutput = () => {}
  child.stdout.setEncoding('utf8').on('data', (text) => {
    output += text
    onOutput()
  })
  const ended = new Promise((resolve, reject) => {
    child.once('error', reject)
    child.once('close', (code, signal) => {
      children.delete(child)
      resolve(code ?? signal)
      onOutput()
    })
  })
  return {
    child,
    ended,
    text: () => output,
    /** Resolves with the first complete line that matches the predicate. */
    line(predicate) {
      return new Promise((resolve, reject) => {
        onOutput = () => {
          const match = output.split('\n').slice(0, -1).find(predicate)
          if (match !== undefined) resolve(match)
          else if (!children.has(child)) reject(new Error(`tsctl ${args.join(' ')} ended early`))
        }
        onOutput()
      })
    },
    async stop() {
      child.kill('SIGINT')
      await ended
    },
  }
}

function printNextSteps() {
  print(`\n${bold('The tutorial is complete, and everything is cleaned up.')}`)
  const next = [
    ['npm start -- --keep', 'Run the tutorial and keep the server for your own experiments'],
    [`${command} server`, 'Start a server with its data in ./default.etcd'],
    [`${command} help`, 'List all commands (`help get` shows examples)'],
  ]
  for (const [line, description] of next) print(`${description}:\n  ${line}`)
}

function keepServing({ child }) {
  print(`\n${bold('The server is still running.')} To use it:`)
  // These variables would send the commands to the user's own cluster, or with its credentials.
  const settings = Object.keys(process.env).filter((name) => /^(ETCDCTL|TSCTL)_\w+$/.test(name))
  if (process.platform === 'win32') {
    for (const name of settings) print(`  $env:${name} = $null`)
    print(`  $env:ETCDCTL_ENDPOINTS = "${endpoint}"`)
  } else {
    if (settings.length > 0) print(`  unset ${settings.join(' ')}`)
    print(`  export ETCDCTL_ENDPOINTS=${endpoint}`)
  }
  print('List the keys, or browse them and their history in the web UI:')
  print(`  ${command} ls`)
  print(`  ${command} ui`)
  print(`Its data is in ${directory}. Stop it with:`)
  print(`  kill ${child.pid}`)
  child.stdout.destroy()
  child.unref()
}

async function finish(code) {
  for (const child of children) child.kill('SIGTERM')
  await Promise.all([...children].map((child) => new Promise((end) => child.once('close', end))))
  rmSync(directory, { recursive: true, force: true })
  process.exitCode = code
}

function stop(code) {
  for (const child of children) child.kill('SIGKILL')
  // Windows cannot remove the directory until the killed processes have closed their files.
  rmSync(directory, { recursive: true, force: true, maxRetries: 5 })
  process.exit(code)
}
