// Loads the CommonJS chunks of the CLI with the V8 code caches that the build wrote for them. The
// build uses this module too, because a cache is valid only for exactly the same source text.
'use strict'
const fs = require('node:fs')
const path = require('node:path')

/** Returns the folder with the code caches that this version of V8 accepts. */
const cacheFolder = (folder) => path.join(folder, `cache-${process.versions.v8}`)

/**
 * Returns a `require` function for the chunks in `folder`, which evaluates each chunk once.
 * `onScript` receives the name and the compiled script of each chunk.
 */
function createChunkLoader(folder, onScript) {
  const { Script } = require('node:vm')
  const caches = cacheFolder(folder)
  const modules = new Map()
  return function load(id) {
    if (!id.startsWith('./')) return require(id)
    if (modules.has(id)) return modules.get(id).exports
    const name = id.slice(2)
    const filename = `${folder}/${name}`
    const text = fs.readFileSync(filename, 'utf8')
    const source = `(function (exports, require, module, __filename) {${text}\n})`
    // If the cache is missing or V8 rejects it, V8 compiles the source.
    const script = new Script(source, { filename, cachedData: readIfPresent(`${caches}/${name}`) })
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

/** Returns the fastest way to load the chunks in `folder` on this version of Node. */
function chooseLoader(folder) {
  if (fs.existsSync(cacheFolder(folder))) return createChunkLoader(folder)
  // The build ran on another version of Node. From version 22.8, Node can keep a cache of its own.
  require('node:module').enableCompileCache?.()
  return (id) => require(path.join(folder, id))
}

module.exports = { cacheFolder, chooseLoader, createChunkLoader }
