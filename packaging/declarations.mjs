// This module generates the package's type declarations in dist/types/. tsc emits a declaration for
// every source file, and only those reachable from the entry points are kept. They are then
// adjusted to compile in any consuming project, even with `skipLibCheck: false`:
//
//   - Protobuf codecs are reduced to a minimal interface, because their types come from a package
//     that is bundled and therefore not installed.
//   - Optional packages (etcd3, @types/node) are imported under `@ts-ignore`, so their types become
//     `any` if they are missing.
//
// The folder is marked as CommonJS, which both module systems can import. Each entry point also has
// a .d.mts file for `import`, which re-exports the same classes as its .d.ts file.
import { spawnSync } from 'node:child_process'
import fs from 'node:fs'
import path from 'node:path'
import { entryPoints } from './entry-points.mjs'

/** Writes the declarations into `outdir`. @throws Error when tsc fails */
export function writeDeclarations({ root, outdir }) {
  const allDir = `${outdir}.all`
  emitAllDeclarations(root, allDir)
  fs.rmSync(outdir, { recursive: true, force: true })
  const entryFiles = Object.values(entryPoints).map(({ source }) => declarationOf(source))
  // The loop also visits the entries that it adds to the set.
  const reachableFiles = new Set(entryFiles)
  for (const name of reachableFiles) {
    const text = makeSelfContained(fs.readFileSync(path.join(allDir, name), 'utf8'))
    for (const [, id] of text.matchAll(/(?:from |import\()["'](\.[^"']+)\.js["']/g)) {
      reachableFiles.add(path.join(path.dirname(name), `${id}.d.ts`))
    }
    write(path.join(outdir, name), text)
  }
  for (const [name, { source }] of Object.entries(entryPoints)) {
    const innerPath = declarationOf(source).replace(/\.d\.ts$/, '.js')
    if (innerPath !== `${name}.js`) write(path.join(outdir, `${name}.d.ts`), reexport(innerPath))
    write(path.join(outdir, `${name}.d.mts`), reexport(`${name}.js`))
  }
  write(path.join(outdir, 'package.json'), '{ "type": "commonjs" }\n')
  fs.rmSync(allDir, { recursive: true })
}

const declarationOf = (source) => path.relative('src', source).replace(/\.ts$/, '.d.ts')
const reexport = (id) => `export * from './${id}'\n`

function write(file, text) {
  fs.mkdirSync(path.dirname(file), { recursive: true })
  fs.writeFileSync(file, text)
}

/** Emits the declarations without type checking, which `npm run check` does. */
function emitAllDeclarations(root, outDir) {
  const tsc = path.join(root, 'node_modules', 'typescript', 'bin', 'tsc')
  const project = path.join(path.dirname(outDir), 'types.tsconfig.json')
  const options = { noCheck: true, declaration: true, emitDeclarationOnly: true, outDir }
  const rootDir = path.join(root, 'src')
  const compilerOptions = { ...options, rootDir, noEmit: false }
  const config = { extends: path.join(root, 'tsconfig.json'), compilerOptions }
  // Below a node_modules folder, where bun builds a git dependency, tsc emits only the files that
  // the project lists, and not those that they import.
  write(project, JSON.stringify({ ...config, include: [rootDir] }))
  const { status } = spawnSync(process.execPath, [tsc, '-p', project], { stdio: 'inherit' })
  fs.rmSync(project)
  if (status !== 0) throw new Error('the declarations of the package could not be written')
}

/** The minimal codec interface from which the types of RPC calls are inferred. */
const codec = `export interface MessageFns<T> {
    fromPartial(object: DeepPartial<T>): T;
}
`

function makeSelfContained(text) {
  const stripped = text
    .replace(/^export declare const (\w+): MessageFns<\1>;\n/gm, '')
    .replace(/^(export )?interface MessageFns<.*?^}\n/gms, codec)
    .replace(/^import \{ Binary(Reader|Writer) \} from .*;\n/gm, '')
    .replace(/^import .* from ['"](?!\.).*;$/gm, '// @ts-ignore\n$&')
    // Without @types/node this name is `any`, which older versions of TypeScript reject.
    .replace(/^ *\[inspect\.custom\]/gm, '// @ts-ignore\n$&')
  const disposable = stripped.includes('[Symbol.asyncDispose]')
  const library = disposable ? '/// <reference lib="esnext.disposable" />\n' : ''
  if (!/\bBuffer\b/.test(stripped)) return `${library}${stripped}`
  const types = '// @ts-ignore\n/// <reference types="node" />'
  const bufferImport = "// @ts-ignore\nimport type { Buffer } from 'node:buffer';"
  return `${library}${types}\n${bufferImport}\n${stripped}`
}
