// This script generates the schema of every object that Kubernetes stores in etcd: `npx tsx
// scripts/generate/kubernetes-schema.ts [VERSION]`. It needs Go, and downloads the Kubernetes
// sources from the Go module proxy.
//
// Each field's number, its JSON name and whether an empty value is omitted come from the Go struct
// tags. For example,
//
//     Replicas *int32 `json:"replicas,omitempty" protobuf:"varint,1,opt,name=replicas"`
//
// becomes `replicas 1 ?*i`. The Kubernetes decoder parses this notation at run time.
import { spawnSync } from 'node:child_process'
import { existsSync, mkdirSync, readdirSync, readFileSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import path from 'node:path'

/**
 * The releases to read, newest first. Each older one is the last to define some kind that older
 * clusters still store, and only kinds that no newer release has are taken from it.
 */
const releases = [
  process.argv[2] ?? 'latest',
  ...['v0.36.0', 'v0.35.0', 'v0.34.0', 'v0.32.0', 'v0.31.0', 'v0.30.0', 'v0.28.0', 'v0.26.0'],
  ...['v0.24.0', 'v0.22.0', 'v0.19.0', 'v0.17.0'],
]

interface Field {
  json: string
  number: number
  /**
   * The type code as it appears in the generated table. The message number of `struct` is appended
   * later.
   */
  code: string
  struct: string | undefined
}

interface Package {
  /** The import path, such as `k8s.io/api/apps/v1`. */
  name: string
  group: string
  /**
   * The source text after `type NAME`, by name. `isMessage` marks a list type that has its own
   * protobuf message.
   */
  types: Map<string, { text: string; isMessage: boolean }>
  /** The import paths, by the names that this package uses for them. */
  imports: Map<string, string>
}

/** Downloads a Go module and returns its directory. */
function moduleDir(name: string, version: string): string {
  const options = { cwd: tmpdir(), encoding: 'utf8' } as const
  const run = (...args: string[]) => spawnSync('go', args, options).stdout
  const {
    Dir,
    Version,
    Error: problem,
  } = JSON.parse(run('mod', 'download', '-json', `${name}@${version}`))
  // If Go is older than the module requires, it reports an error but still downloads the files.
  const dir = Dir ?? path.join(run('env', 'GOMODCACHE').trim(), `${name}@${Version}`)
  if (existsSync(dir)) return dir
  throw new Error(problem ?? `go did not fetch ${name}`)
}

const apimachinery = 'k8s.io/apimachinery'
const modules = new Map([[apimachinery, moduleDir(apimachinery, releases[0] ?? 'latest')]])
/** The release that is currently being read. */
let currentRelease = ''

const packages = new Map<string, Package>()

function loadPackage(name: string): Package {
  const cachedPackage = packages.get(name)
  if (cachedPackage !== undefined) return cachedPackage
  const [module, dir] = [...modules].find(([item]) => name.startsWith(`${item}/`)) ?? []
  if (module === undefined || dir === undefined) throw new Error(`no module has ${name}`)
  const folder = path.join(dir, name.slice(module.length))
  const goPackage: Package = { name, group: '', types: new Map(), imports: new Map() }
  packages.set(name, goPackage)
  for (const file of readdirSync(folder)) {
    if (!file.endsWith('.go') || /_test\.go$|^generated|^zz_/.test(file)) continue
    readSource(readFileSync(path.join(folder, file), 'utf8'), goPackage)
  }
  return goPackage
}

function readSource(text: string, goPackage: Package): void {
  goPackage.group = /const GroupName *= *"([^"]*)"/.exec(text)?.[1] ?? goPackage.group
  for (const [, alias, name = ''] of text.matchAll(/^(?:import)?\s+(\w+ )?"(k8s\.io\/[^"]+)"$/gm)) {
    goPackage.imports.set(alias?.trim() ?? path.basename(name), name)
  }
  const declaration = /((?:^\/\/.*\n)*)^type (\w+) (struct \{\n[\s\S]*?^\}|.*)$/gm
  for (const [, comment = '', name = '', body = ''] of text.matchAll(declaration)) {
    goPackage.types.set(name, { text: body, isMessage: comment.includes('protobuf.nullable=true') })
  }
}

/** The types with a custom JSON encoding, and their type codes. */
const customTypeCodes: Readonly<Record<string, string>> = {
  'k8s.io/apimachinery/pkg/apis/meta/v1.Time': 'T',
  'k8s.io/apimachinery/pkg/apis/meta/v1.MicroTime': 'M',
  'k8s.io/apimachinery/pkg/apis/meta/v1.Duration': 'D',
  'k8s.io/apimachinery/pkg/apis/meta/v1.FieldsV1': 'F',
  'k8s.io/apimachinery/pkg/api/resource.Quantity': 'Q',
  'k8s.io/apimachinery/pkg/util/intstr.IntOrString': 'I',
  'k8s.io/apimachinery/pkg/runtime.RawExtension': 'R',
}

const basicTypeCodes: Readonly<Record<string, string>> = {
  string: 's',
  bool: 'b',
  int32: 'i',
  int64: 'i',
  uint32: 'i',
  int: 'i',
  float64: 'd',
  '[]byte': 'y',
}

/** Returns the type code of a Go type, and its element struct if it has one. */
function typeCode(type: string, goPackage: Package): { code: string; struct?: string } {
  if (basicTypeCodes[type] !== undefined) return { code: basicTypeCodes[type] }
  const prefix = /^(\*|\[\]|map\[[\w.]+\])(.*)$/.exec(type)
  if (prefix !== null) {
    const [, sign = '', rest = ''] = prefix
    const inner = typeCode(rest, goPackage)
    return { ...inner, code: `${sign === '*' ? '*' : sign === '[]' ? '[' : '{'}${inner.code}` }
  }
  const [, alias, name = ''] = /^(?:(\w+)\.)?(\w+)$/.exec(type) ?? []
  const packagePath = alias === undefined ? goPackage.name : (goPackage.imports.get(alias) ?? '')
  const fullName = `${packagePath}.${name}`
  if (customTypeCodes[fullName] !== undefined) return { code: customTypeCodes[fullName] }
  const declaration = loadPackage(packagePath).types.get(name)
  if (declaration === undefined) throw new Error(`${goPackage.name}: ${type} is not declared`)
  if (declaration.text.startsWith('struct')) return { code: '', struct: fullName }
  // The list is wrapped in a message so that it can be a map value.
  if (declaration.isMessage) return { code: 'x' }
  return typeCode(declaration.text.replace(/^= *| *\/\/.*/g, '').trim(), loadPackage(packagePath))
}

const messages = new Map<string, readonly Field[]>()

/**
 * Qualifies a struct name with the current release, because a struct can differ between releases.
 */
const messageIdOf = (struct: string): string => `${currentRelease} ${struct}`

function addMessage(fullName: string): void {
  if (messages.has(messageIdOf(fullName))) return
  const dot = fullName.lastIndexOf('.')
  const goPackage = loadPackage(fullName.slice(0, dot))
  const text = goPackage.types.get(fullName.slice(dot + 1))?.text ?? ''
  const fields: Field[] = []
  messages.set(messageIdOf(fullName), fields)
  for (const line of text.split('\n')) {
    const fieldMatch = /^\s+(?:\w+\s+)?([\w.*[\]]+)\s+`(.*)`/.exec(line)
    const [, type = '', tags = ''] = fieldMatch ?? []
    const [, number] = /protobuf:"\w+,(\d+),/.exec(tags) ?? []
    const [json = '', ...options] = (/json:"([^"]*)"/.exec(tags)?.[1] ?? '-').split(',')
    if (number === undefined || json === '-') continue
    const { code, struct } = typeCode(type, goPackage)
    const signs = { omitempty: '?', omitzero: '0' }
    const empty = Object.entries(signs).map(([name, sign]) => (options.includes(name) ? sign : ''))
    const id = struct && messageIdOf(struct)
    fields.push({ json, number: Number(number), code: `${empty.join('')}${code}`, struct: id })
    if (struct !== undefined) addMessage(struct)
  }
}

/**
 * Returns the kinds that can be stored: the structs that embed TypeMeta, except lists and options.
 */
function kindsOf({ types }: Package): string[] {
  return [...types]
    .filter(([, { text }]) => /^\s+(metav1\.)?TypeMeta\s/m.test(text))
    .map(([name]) => name)
    .filter((name) => !/(List|Options|Review)$/.test(name) || /Review$/.test(name))
}

const metaPackage = 'k8s.io/apimachinery/pkg/apis/meta/v1'
const kinds = new Map<string, Map<string, string>>()

function readRelease(version: string): void {
  const api = moduleDir('k8s.io/api', version)
  currentRelease = version
  modules.set('k8s.io/api', api)
  packages.clear()
  const versions = readdirSync(api, { withFileTypes: true })
    .filter((entry) => entry.isDirectory())
    .flatMap(({ name }) => readdirSync(path.join(api, name)).map((item) => `${name}/${item}`))
    .filter((name) => existsSync(path.join(api, name, 'generated.proto')))
  for (const name of [...versions.map((item) => `k8s.io/api/${item}`), metaPackage]) {
    const goPackage = loadPackage(name)
    const versionName = path.basename(name)
    const apiVersion =
      goPackage.group === '' || name === metaPackage
        ? versionName
        : `${goPackage.group}/${versionName}`
    const versionKinds = kinds.get(apiVersion) ?? new Map<string, string>()
    kinds.set(apiVersion, versionKinds)
    for (const kind of kindsOf(goPackage)) {
      if (versionKinds.has(kind)) continue
      addMessage(`${name}.${kind}`)
      versionKinds.set(kind, messageIdOf(`${name}.${kind}`))
    }
  }
}

for (const version of releases) readRelease(version)

/**
 * Numbers the messages. API versions often repeat each other, so messages with recursively
 * identical fields share a number.
 */
function numberMessages(): Map<string, number> {
  let classes = new Map([...messages.keys()].map((name) => [name, 0]))
  for (let count = 1; ; ) {
    const texts = new Map<string, number>()
    const next = new Map<string, number>()
    for (const name of messages.keys()) {
      const text = formatMessage(name, classes)
      if (!texts.has(text)) texts.set(text, texts.size)
      next.set(name, texts.get(text) ?? 0)
    }
    classes = next
    if (texts.size === count) return classes
    count = texts.size
  }
}

const formatMessage = (name: string, classes: ReadonlyMap<string, number>): string =>
  (messages.get(name) ?? [])
    .map(({ json, number, code, struct }) => {
      return `${json} ${number} ${code}${struct === undefined ? '' : classes.get(struct)}`
    })
    .join(';')

const classes = numberMessages()
const lines: string[] = []
for (const [name, messageNumber] of classes) lines[messageNumber] ??= formatMessage(name, classes)
const kindLines = [...kinds]
  .filter(([, messageIdByKind]) => messageIdByKind.size > 0)
  .map(([apiVersion, messageIdByKind]) => {
    const numbers = [...messageIdByKind].map(([kind, name]) => `${kind}=${classes.get(name)}`)
    return [apiVersion, ...numbers].join(' ')
  })
const source = `// schema.ts: made by scripts/generate/kubernetes-schema.ts from the tags of
// k8s.io/api and k8s.io/apimachinery (Apache-2.0). Do not edit. ../schema.ts describes the format.

/** A line for each version of an API: its kinds, and the number of their message. */
export const kinds = \`${kindLines.join('\n')}\`

/** A line for each message. */
export const messages = \`${lines.join('\n')}\`
`
const outputFile = path.join(import.meta.dirname, '../../src/data/kubernetes/gen/schema.ts')
mkdirSync(path.dirname(outputFile), { recursive: true })
writeFileSync(outputFile, source)
