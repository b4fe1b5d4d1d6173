#!/usr/bin/env node
// tsctl.js: loads the bundle and sets the exit code, nothing else. CommonJS, because the loader of
// ES modules alone costs a short command a tenth of its time. The code cache that the build left
// beside each bundle saves compiling it; another version of V8 refuses the cache and compiles.
'use strict'
const fs = require('node:fs')
const path = require('node:path')

const dist = path.join(__dirname, '..', 'dist')

/** The screen runs much of the code that other commands only read, so it has caches of its own. */
const cacheKinds = process.argv.includes('browse') ? ['.browse', ''] : ['']

/** By then a command has loaded most of its code, and has no answer of many keys yet. */
const shortRunMs = 100

/** What the bundles export, by file name: one asks for another. */
const loaded = {}

function load(name) {
  const file = path.join(dist, name)
  let cachedData
  for (const kind of cacheKinds)
    cachedData ??= readIfThere(`${file}${kind}.${process.versions.v8}.cache`)
  if (cachedData === undefined) {
    require('node:module').enableCompileCache?.() // Node 22.8 keeps a cache of its own
    return require(file)
  }
  const { Script } = require('node:vm')
  // The wrapper must be the one that the build compiled with: the cache is for that text.
  const text = fs.readFileSync(file, 'latin1')
  const source = `(function (exports, require, module, __filename) {${text}\n})`
  const module = { exports: {} }
  const run = new Script(source, { filename: file, cachedData }).runInThisContext()
  run(module.exports, requireBeside, module, file)
  return module.exports
}

function requireBeside(id) {
  if (!id.startsWith('./')) return require(id)
  loaded[id] ??= load(id)
  return loaded[id]
}

function readIfThere(file) {
  try {
    return fs.readFileSync(file)
  } catch {
    return undefined
  }
}

// Under the name of etcd, by a link, it is what etcd is.
const name = path.basename(process.argv[1], '.js')
const named = name === 'etcd' ? ['server'] : []
// The bundle of the server has the tool in it: who needs the server reads one file.
const needsServer = named.length > 0 || /^(server|run)$/.test(process.argv[2])
const mayBePlain = ['get', 'put', 'del', 'member', 'watch', 'lease', 'endpoint'].some((word) =>
  process.argv.includes(word),
)
if (mayBePlain && !needsServer) requireBeside('./head-start.cjs').begin(run)
else run()

/** `early` is a call that was made beforehand; `given` are other words than the typed ones. */
function run(early, given) {
  const { main, endProcess, processIo, processWords } = requireBeside(
    needsServer ? './server.cjs' : './tsctl.cjs',
  )
  const words = given ?? processWords()
  takeName()
  if (!needsServer) setTimeout(spareMemory, shortRunMs).unref()
  main([...named, ...words], processIo(early)).then(endProcess)
}

/**
 * On a large machine V8 lets garbage grow to three times what is in use, which is most of the
 * memory of a command that streams. As much again is enough, and takes no longer. Not at the start:
 * with another flag V8 refuses the code caches.
 */
function spareMemory() {
  require('node:v8').setFlagsFromString('--heap-growing-percent=100')
}

/** So that `pkill etcdctl` and `pgrep -f '^etcd'` find it among all that is called node. */
function takeName() {
  if (name === 'etcd') process.title = ['etcd', ...process.argv.slice(2)].join(' ')
  if (process.platform !== 'linux') return
  try {
    fs.writeFileSync('/proc/self/comm', name) // after the title, which sets it, too
  } catch {
    // It goes by the name of node then.
  }
}
