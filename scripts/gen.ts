// This script generates the protobuf codecs from proto/ (`npm run gen`). It needs protoc on the
// PATH. The output is committed, so a normal build does not need protoc.
//
// There are two configurations. Messages of the public API have the same shape as in etcd3, with
// 64-bit fields as decimal strings. Raft and WAL messages use bigint for 64-bit fields, or number
// where a field is annotated accordingly.
import { execFileSync } from 'node:child_process'
import { mkdirSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import path from 'node:path'

const root = path.join(import.meta.dirname, '..')
const outDir = path.join(root, 'src/protocol/etcd/gen')
const internalProtos = new Set(['raft.proto', 'wal.proto'])

const sharedOptions = [
  'snakeToCamel=false',
  'env=node',
  'esModuleInterop=true',
  'importSuffix=.js',
  'enumsAsLiterals=true',
  'outputServices=false',
  'outputJsonMethods=false',
  'outputIndex=false',
  'unrecognizedEnum=false',
  'useExactTypes=false',
  'noDefaultsForOptionals=false',
]

function generate(files: readonly string[], options: readonly string[]): void {
  execFileSync('protoc', [
    `--plugin=protoc-gen-ts_proto=${path.join(root, 'node_modules/.bin/protoc-gen-ts_proto')}`,
    `--proto_path=${path.join(root, 'proto')}`,
    `--ts_proto_out=${outDir}`,
    `--ts_proto_opt=${[...sharedOptions, ...options].join(',')}`,
    ...files,
  ])
}

/** The names of the message fields in each `oneof`. */
const oneofFields = [
  ...readFileSync(path.join(root, 'proto/rpc.proto'), 'utf8').matchAll(/oneof \w+ \{([^}]*)\}/g),
].map(([, fields = '']) => [...fields.matchAll(/[A-Z]\w+ (\w+) = /g)].map(([, name]) => name))

rmSync(outDir, { recursive: true, force: true })
mkdirSync(outDir, { recursive: true })
const protoFiles = readdirSync(path.join(root, 'proto')).filter((name) => name.endsWith('.proto'))
generate(
  protoFiles.filter((name) => !internalProtos.has(name)),
  ['forceLong=string'],
)
generate(
  protoFiles.filter((name) => internalProtos.has(name)),
  ['forceLong=bigint', 'useJsTypeOverride=true'],
)
for (const name of readdirSync(outDir)) {
  const file = path.join(outDir, name)
  writeFileSync(
    file,
    patchGeneratedCode(
      readFileSync(file, 'utf8'),
      internalProtos.has(name.replace('.ts', '.proto')),
    ),
  )
}
await import('./gen-schema.js')

/**
 * Makes six changes to the output of ts-proto:
 *
 * 1. Messages are decoded with our own `BinaryReader`.
 * 2. Bytes fields are views of the input instead of copies.
 * 3. Absent bytes fields share one empty buffer.
 * 4. Decoders do not limit the nesting depth. A request at the maximum depth would exceed the
 *    limit once wrapped in its log entry, and no member could then read its log.
 * 5. The last field of a `oneof` wins, as in every other protobuf implementation.
 * 6. Raft and WAL messages encode zero scalars, because etcd always writes them.
 */
function patchGeneratedCode(source: string, isInternal: boolean): string {
  const depthCheckPattern =
    / {4}const previousRec[\s\S]*?try \{\n([\s\S]*?) {4}\} finally \{\n.*\n {4}\}\n/g
  const patchedSource = source
    .replace(
      'import { BinaryReader, BinaryWriter } from "@bufbuild/protobuf/wire";',
      'import { BinaryWriter } from "@bufbuild/protobuf/wire";\n' +
        'import { BinaryReader } from "../binary-reader.js";',
    )
    .replace(depthCheckPattern, (_, body: string) => body.replace(/^ {2}/gm, ''))
    .replace(/ {10}message\.(\w+) = \w+\.decode\(reader, .*\n/g, (line, field: string) => {
      const siblingFields = oneofFields
        .find((names) => names.includes(field))
        ?.filter((name) => name !== field)
      if (siblingFields === undefined) return line
      const assignments = siblingFields.map((name) => `message.${name} = `).join('')
      return `          ${assignments}undefined;\n${line}`
    })
    .replace(/longToNumber\(reader\.u?int64\(\)\)/g, 'reader.safeInteger()')
    .replace(/function longToNumber[\s\S]*?\n}\n\n/, '')
    .replace(/reader\.(u?int64)\(\)\.toString\(\)/g, 'reader.$1Text()')
    .replaceAll('reader.uint64() as bigint', 'reader.uint64()')
    .replaceAll('Buffer.from(reader.bytes())', 'reader.bytes()')
    .replaceAll('Buffer.alloc(0)', 'noBytes')
    .replace(/\nexport const protobufPackage[\s\S]*noBytes/, '\nconst noBytes = Buffer.alloc(0);$&')
  if (!isInternal) return patchedSource
  const zeroCheckPattern =
    / {4}if \(message\.\w+ !== (?:0|0n|false|"")\) \{\n((?: {6}.*\n)+?) {4}\}\n/g
  return patchedSource.replace(zeroCheckPattern, (_, body: string) => body.replace(/^ {2}/gm, ''))
}
