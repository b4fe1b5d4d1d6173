#!/usr/bin/env node
// The entry point of the command on Node: it tries the fast path, and then runs the full CLI.
'use strict'
const fs = require('node:fs')
const path = require('node:path')
const { chooseLoader } = require('./chunk-loader.js')

const load = chooseLoader(path.join(__dirname, '..', 'dist', 'cli'))

/**
 * By this time a command has loaded most of its code, and has not yet received a large response.
 */
const heapLimitDelayMs = 100

// Through a link named `etcd`, the command is `tsctl server`.
const programName = path.basename(process.argv[1], '.js')
const impliedArgs = programName === 'etcd' ? ['server'] : []
const startsServer = impliedArgs.length > 0 || /^(server|run)$/.test(process.argv[2])
const mayBeFast = ['get', 'put', 'del', 'member'].some((name) => process.argv.includes(name))

if (mayBeFast && !startsServer) load('./fast-path.cjs').startFastPath(runFullCli)
else runFullCli()

function runFullCli(fastPathResult) {
  const cli = load('./main.cjs')
  const args = cli.processArgs()
  setProcessName()
  if (!startsServer) setTimeout(limitHeapGrowth, heapLimitDelayMs).unref()
  cli.main([...impliedArgs, ...args], cli.processIo(fastPathResult)).then(cli.endProcess)
}

/**
 * On a large machine, V8 lets garbage grow to three times the live heap, which is most of the
 * memory of a streaming command. Twice the live heap is enough, and is no slower. The flag cannot
 * be set at the start, because V8 rejects a code cache that was made with other flags.
 */
function limitHeapGrowth() {
  require('node:v8').setFlagsFromString('--heap-growing-percent=100')
}

/** Lets `pkill etcdctl` and `pgrep -f '^etcd'` find this process among the other Node processes. */
function setProcessName() {
  if (programName === 'etcd') process.title = ['etcd', ...process.argv.slice(2)].join(' ')
  if (process.platform !== 'linux') return
  try {
    fs.writeFileSync('/proc/self/comm', programName) // Setting the title overwrites this name.
  } catch {
    // The process keeps the name `node`.
  }
}
