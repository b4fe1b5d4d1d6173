#!/usr/bin/env node
// The entry point of the command on Node: it tries the fast path, and then runs the full CLI.
'use strict'
const path = require('node:path')
const { chooseLoader, setV8Flag } = require('./chunk-loader.js')

const packageFolder = path.join(__dirname, '..')
const load = chooseLoader(path.join(packageFolder, 'dist', 'cli')) ?? exitUnbuilt()

/**
 * By this time a command has loaded most of its code, and has not yet received a large response.
 */
const heapLimitDelayMs = 100

const isEtcd = path.basename(process.argv[1], '.js') === 'etcd'
const startsServer = isEtcd || /^(server|run)$/.test(process.argv[2])
const mayBeFast = ['get', 'put', 'del', 'member'].some((name) => process.argv.includes(name))

if (mayBeFast && !startsServer) load('./fast-path.cjs').startFastPath(runFullCli)
else runFullCli()

/** A clone has no build, and neither has a git dependency that was installed without scripts. */
function exitUnbuilt() {
  console.error(`Error: tsctl is not built: ${path.join(packageFolder, 'dist')} is missing.
In a clone, run \`npm ci\`. A package is unbuilt if scripts were skipped (--ignore-scripts, or bun
without --trust). Allow them, or install the tarball from \`npm pack --ignore-scripts=false\`.`)
  process.exit(1)
}

function runFullCli(fastPathResult) {
  if (!startsServer) setTimeout(limitHeapGrowth, heapLimitDelayMs).unref()
  load('./main.cjs').runProcess({ fastPathResult, setV8Flag })
}

/**
 * On a large machine, V8 lets garbage grow to three times the live heap, which is most of the
 * memory of a streaming command. Twice the live heap is enough, and is no slower. The flag is not
 * set at the start, because loading `node:v8` would delay every short command.
 */
function limitHeapGrowth() {
  setV8Flag({ flag: '--heap-growing-percent=100', defaultFlag: '--heap-growing-percent=0' })
}
