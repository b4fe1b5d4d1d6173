// gen-kubernetes.ts: writes src/data/kubernetes/gen/schema.ts, the fields of every object that
// Kubernetes stores (`npx tsx scripts/gen-kubernetes.ts [VERSION]`). Needs Go, whose module proxy
// has them.
//
// The numbers of fields, their names in JSON and whether an empty one is written are facts that
// stand in the tags of Go's structs:
//
//     Replicas *int32 `json:"replicas,omitempty" protobuf:"varint,1,opt,name=replicas"`
//
// becomes `replicas 1 ?*i`. src/data/kubernetes/schema.ts reads what is written here.
import { spawnSync } from 'node:child_process'
import { existsSync, mkdirSync, readdirSync, readFileSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import path from 'node:path'

/**
 * The newest first. Those behind it are the last ones to have kinds that older clusters still hold:
 * only what no newer release knows is taken from them.
 */
const releases = [
  process.argv[2] ?? 'latest',
  ...['v0.36.0', 'v0.35.0', 'v0.34.0', 'v0.32.0', 'v0.31.0', 'v0.30.0', 'v0.28.0', 'v0.26.0'],
  ...['v0.24.0', 'v0.22.0', 'v0.19.0', 'v0.17.0'],
]

interface Field {
  json: string
  number: number
  /** As in the table, with the name of a struct for its place. */
  code: string
  struct: string | undefined
}

interface Package {
  /** `k8s.io/api/apps/v1` */
  name: string
  group: string
  /** What stands behind `type NAME`; `list` for a list that has a message of its own. */
  types: Map<string, { text: string; isMessage: boolean }>
  /** Full names of imported packages by the names used here. */
  imports: Map<string, string>
}

/** Where a module's files are. */
function moduleDir(name: string, version: string): string {
  const options = { cwd: tmpdir(), encoding: 'utf8' } as const
  const run = (...words: string[]) => spawnSync('go', words, options).stdout
  const {
    Dir,
    Version,
    Error: problem,
  } = JSON.parse(run('mod', 'download', '-json', `${name}@${version}`))
  // An older Go than the module asks for fetches the files all the same, and reports an error.
  const dir = Dir ?? path.join(run('env', 'GOMODCACHE').trim(), `${name}@${Version}`)
  if (existsSync(dir)) return dir
  throw new Error(problem ?? `go did not fetch ${name}`)
}

const apimachinery = 'k8s.io/apimachinery'
const modules = new Map([[apimachinery, moduleDir(apimachinery, releases[0] ?? 'latest')]])
/** Whose files are being read. */
let release = ''

const packages = new Map<string, Package>()

function packageOf(name: string): Package {
  const known = packages.get(name)
  if (known !== undefined) return known
  const [module, dir] = [...modules].find(([one]) => name.startsWith(`${one}/`)) ?? []
  if (module === undefined || dir === undefined) throw new Error(`no module has ${name}`)
  const folder = path.join(dir, name.slice(module.length))
  const found: Package = { name, group: '', types: new Map(), imports: new Map() }
  packages.set(name, found)
  for (const file of readdirSync(folder)) {
    if (!file.endsWith('.go') || /_test\.go$|^generated|^zz_/.test(file)) continue
    readSource(readFileSync(path.join(folder, file), 'utf8'), found)
  }
  return found
}

function readSource(text: string, into: Package): void {
  into.group = /const GroupName *= *"([^"]*)"/.exec(text)?.[1] ?? into.group
  for (const [, alias, name = ''] of text.matchAll(/^(?:import)?\s+(\w+ )?"(k8s\.io\/[^"]+)"$/gm)) {
    into.imports.set(alias?.trim() ?? path.basename(name), name)
  }
  const declaration = /((?:^\/\/.*\n)*)^type (\w+) (struct \{\n[\s\S]*?^\}|.*)$/gm
  for (const [, comment = '', name = '', body = ''] of text.matchAll(declaration)) {
    into.types.set(name, { text: body, isMessage: comment.includes('protobuf.nullable=true') })
  }
}

/** Types with a JSON form of their own, and the letters that stand for them. */
const special: Readonly<Record<string, string>> = {
  'k8s.io/apimachinery/pkg/apis/meta/v1.Time': 'T',
  'k8s.io/apimachinery/pkg/apis/meta/v1.MicroTime': 'M',
  'k8s.io/apimachinery/pkg/apis/meta/v1.Duration': 'D',
  'k8s.io/apimachinery/pkg/apis/meta/v1.FieldsV1': 'F',
  'k8s.io/apimachinery/pkg/api/resource.Quantity': 'Q',
  'k8s.io/apimachinery/pkg/util/intstr.IntOrString': 'I',
  'k8s.io/apimachinery/pkg/runtime.RawExtension': 'R',
}

const basic: Readonly<Record<string, string>> = {
  string: 's',
  bool: 'b',
  int32: 'i',
  int64: 'i',
  uint32: 'i',
  int: 'i',
  float64: 'd',
  '[]byte': 'y',
}

/** The code of a Go type, and the struct that it ends in, if it does. */
function typeCode(type: string, at: Package): { code: string; struct?: string } {
  if (basic[type] !== undefined) return { code: basic[type] }
  const prefix = /^(\*|\[\]|map\[[\w.]+\])(.*)$/.exec(type)
  if (prefix !== null) {
    const [, sign = '', rest = ''] = prefix
    const inner = typeCode(rest, at)
    return { ...inner, code: `${sign === '*' ? '*' : sign === '[]' ? '[' : '{'}${inner.code}` }
  }
  const [, alias, name = ''] = /^(?:(\w+)\.)?(\w+)$/.exec(type) ?? []
  const home = alias === undefined ? at.name : (at.imports.get(alias) ?? '')
  const full = `${home}.${name}`
  if (special[full] !== undefined) return { code: special[full] }
  const declared = packageOf(home).types.get(name)
  if (declared === undefined) throw new Error(`${at.name}: ${type} is not declared`)
  if (declared.text.startsWith('struct')) return { code: '', struct: full }
  // A list with a message around it, so that it can stand in a map.
  if (declared.isMessage) return { code: 'x' }
  return typeCode(declared.text.replace(/^= *| *\/\/.*/g, '').trim(), packageOf(home))
}

const messages = new Map<string, readonly Field[]>()

/** Releases may differ in a struct. */
const idOf = (struct: string): string => `${release} ${struct}`

function addMessage(full: string): void {
  if (messages.has(idOf(full))) return
  const dot = full.lastIndexOf('.')
  const home = packageOf(full.slice(0, dot))
  const text = home.types.get(full.slice(dot + 1))?.text ?? ''
  const fields: Field[] = []
  messages.set(idOf(full), fields)
  for (const line of text.split('\n')) {
    const found = /^\s+(?:\w+\s+)?([\w.*[\]]+)\s+`(.*)`/.exec(line)
    const [, type = '', tags = ''] = found ?? []
    const [, number] = /protobuf:"\w+,(\d+),/.exec(tags) ?? []
    const [json = '', ...options] = (/json:"([^"]*)"/.exec(tags)?.[1] ?? '-').split(',')
    if (number === undefined || json === '-') continue
    const { code, struct } = typeCode(type, home)
    const signs = { omitempty: '?', omitzero: '0' }
    const empty = Object.entries(signs).map(([name, sign]) => (options.includes(name) ? sign : ''))
    const id = struct && idOf(struct)
    fields.push({ json, number: Number(number), code: `${empty.join('')}${code}`, struct: id })
    if (struct !== undefined) addMessage(struct)
  }
}

/** What may be stored: structs that say their kind, lists and options apart. */
function kindsOf({ types }: Package): string[] {
  return [...types]
    .filter(([, { text }]) => /^\s+(metav1\.)?TypeMeta\s/m.test(text))
    .map(([name]) => name)
    .filter((name) => !/(List|Options|Review)$/.test(name) || /Review$/.test(name))
}

const meta = 'k8s.io/apimachinery/pkg/apis/meta/v1'
const kinds = new Map<string, Map<string, string>>()

function readRelease(version: string): void {
  const api = moduleDir('k8s.io/api', version)
  release = version
  modules.set('k8s.io/api', api)
  packages.clear()
  const versions = readdirSync(api, { withFileTypes: true })
    .filter((entry) => entry.isDirectory())
    .flatMap(({ name }) => readdirSync(path.join(api, name)).map((one) => `${name}/${one}`))
    .filter((name) => existsSync(path.join(api, name, 'generated.proto')))
  for (const name of [...versions.map((one) => `k8s.io/api/${one}`), meta]) {
    const found = packageOf(name)
    const own = path.basename(name)
    const apiVersion = found.group === '' || name === meta ? own : `${found.group}/${own}`
    const here = kinds.get(apiVersion) ?? new Map<string, string>()
    kinds.set(apiVersion, here)
    for (const kind of kindsOf(found)) {
      if (here.has(kind)) continue
      addMessage(`${name}.${kind}`)
      here.set(kind, idOf(`${name}.${kind}`))
    }
  }
}

for (const version of releases) readRelease(version)

/**
 * Versions of an API repeat each other: messages with the same fields, all the way down, are one.
 */
function numbered(): Map<string, number> {
  let classes = new Map([...messages.keys()].map((name) => [name, 0]))
  for (let count = 1; ; ) {
    const texts = new Map<string, number>()
    const next = new Map<string, number>()
    for (const name of messages.keys()) {
      const text = lineOf(name, classes)
      if (!texts.has(text)) texts.set(text, texts.size)
      next.set(name, texts.get(text) ?? 0)
    }
    classes = next
    if (texts.size === count) return classes
    count = texts.size
  }
}

const lineOf = (name: string, classes: ReadonlyMap<string, number>): string =>
  (messages.get(name) ?? [])
    .map(({ json, number, code, struct }) => {
      return `${json} ${number} ${code}${struct === undefined ? '' : classes.get(struct)}`
    })
    .join(';')

const classes = numbered()
const lines: string[] = []
for (const [name, at] of classes) lines[at] ??= lineOf(name, classes)
const kindLines = [...kinds]
  .filter(([, found]) => found.size > 0)
  .map(([apiVersion, found]) => {
    const numbers = [...found].map(([kind, name]) => `${kind}=${classes.get(name)}`)
    return [apiVersion, ...numbers].join(' ')
  })
const source = `// schema.ts: made by scripts/gen-kubernetes.ts from the tags of k8s.io/api and
// k8s.io/apimachinery (Apache-2.0). Do not edit. ../schema.ts describes the format.

/** A line for each version of an API: its kinds, and the number of their message. */
export const kinds = \`${kindLines.join('\n')}\`

/** A line for each message. */
export const messages = \`${lines.join('\n')}\`
`
const out = path.join(import.meta.dirname, '../src/data/kubernetes/gen/schema.ts')
mkdirSync(path.dirname(out), { recursive: true })
writeFileSync(out, source)
