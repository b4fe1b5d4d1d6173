// Loads the CommonJS chunks of the CLI with the V8 code caches that the build wrote for them. The
// build uses this module too, because a cache is valid only for exactly the same source text.
//
// V8 silently compiles the source if it rejects a cache, which makes a command 1.5 times slower. V8
// flags must therefore be set only through `setV8Flag`.
'use strict'
const fs = require('node:fs')
const path = require('node:path')

/**
 * Returns the folder with the code caches for this build of V8. A package is built on one system
 * and installed on others, and a cache is not portable between them.
 */
const cacheFolder = (folder) =>
  path.join(folder, `cache-${process.versions.v8}-${process.platform}-${process.arch}`)

/** The flags that `setV8Flag` has set, by the flag that restores the default. */
const changedFlags = new Map()

/** Sets a V8 flag in such a way that the code that is loaded later still uses its cache. */
function setV8Flag({ flag, defaultFlag }) {
  changedFlags.set(defaultFlag, flag)
  require('node:v8').setFlagsFromString(flag)
}

/**
 * Calls `compile` with V8's default flags. V8 rejects a cache that was made with other flags than
 * the current ones, and this includes the caches of Node's built-in modules.
 */
function withDefaultFlags(compile) {
  if (changedFlags.size === 0) return compile()
  const { setFlagsFromString } = require('node:v8')
  for (const flag of changedFlags.keys()) setFlagsFromString(flag)
  try {
    return compile()
  } finally {
    for (const flag of changedFlags.values()) setFlagsFromString(flag)
  }
}

/**
 * Returns a `require` function for the chunks in `folder`, which evaluates each chunk once.
 * `onScript` receives the name and the compiled script of each chunk. Stack traces show the chunks
 * in `label`, because a cache keeps the path that it was made with, which is the builder's.
 */
function createChunkLoader(folder, { onScript, label = 'tsctl/dist/cli' } = {}) {
  const { Script } = require('node:vm')
  const caches = cacheFolder(folder)
  const modules = new Map()
  return function load(id) {
    if (!id.startsWith('./')) return withDefaultFlags(() => require(id))
    if (modules.has(id)) return modules.get(id).exports
    const name = id.slice(2)
    const filename = `${folder}/${name}`
    // The build writes only ASCII, and Latin-1 is the fastest way to read that.
    const source = fs.readFileSync(filename, 'latin1')
    // If the cache is missing or V8 rejects it, V8 compiles the source.
    const cachedData = readIfPresent(`${caches}/${name}`)
    const options = { filename: `${label}/${name}`, cachedData }
    const script = withDefaultFlags(() => new Script(source, options))
    onScript?.(name, script)
    const chunk = { exports: {} }
    modules.set(id, chunk)
    script.runInThisContext()(chunk.exports, load, chunk, filename)
    return chunk.exports
  }
}

function readIfPresent(file) {
  try {
    return fs.readFileSync(file)
  } catch {
    return undefined
  }
}

/**
 * Returns the fastest way to load the chunks in `folder` on this version of Node, or undefined if
 * the folder does not exist.
 */
function chooseLoader(folder) {
  if (fs.existsSync(cacheFolder(folder))) return createChunkLoader(folder)
  if (!fs.existsSync(folder)) return undefined
  // The build ran on another Node or system. From version 22.8, Node can keep a cache of its own.
  require('node:module').enableCompileCache?.()
  return (id) => withDefaultFlags(() => require(path.join(folder, id)))
}

module.exports = { cacheFolder, chooseLoader, createChunkLoader, setV8Flag }
