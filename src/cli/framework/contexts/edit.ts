// edit.ts: changes of the file of contexts, made as a person would make them: comments, order and
// what nobody here knows stay. The file is written beside and renamed, so that no reader meets half
// of it, and nobody else may read it: there may be passwords in it.
import { mkdir, open, realpath, rename, rm } from 'node:fs/promises'
import path from 'node:path'
import { type Document, isMap, isNode, isScalar, type YAMLMap } from 'yaml'
import { reasonOf } from '../../../platform/system-error.js'
import { UsageError } from '../context.js'
import { type ContextsDocument, mistake, pairOf, parsedDocument } from './document.js'
import { plainName, textOf } from './file.js'
import type { ContextsFile } from './location.js'

/** Fields by their names, as texts; undefined takes one away. */
export type Fields = Readonly<Record<string, string | readonly string[] | undefined>>

export type Edit =
  | { readonly kind: 'set'; readonly name: string; readonly fields: Fields }
  | { readonly kind: 'remove'; readonly name: string }
  /** Undefined: none is chosen any more. */
  | { readonly kind: 'use'; readonly name: string | undefined }

const start = '# Clusters by name, for tsctl: see `tsctl help context`.\n'

export function edited(text: string | undefined, edit: Edit, file: string): string {
  const isWindows = text?.includes('\r\n') === true
  const document = parsedDocument((text ?? start).replaceAll('\r\n', '\n'), file)
  const { yaml } = document
  if (edit.kind === 'use') use(yaml, edit.name)
  else if (edit.kind === 'remove') {
    yaml.deleteIn(['contexts', edit.name])
    if (isCurrent(yaml, edit.name)) use(yaml, undefined)
  } else set(document, edit)
  const after = yaml.toString({ lineWidth: 0, flowCollectionPadding: false })
  return isWindows ? after.replaceAll('\n', '\r\n') : after
}

function use(yaml: Document, name: string | undefined): void {
  if (name === undefined) yaml.delete('current')
  else if (yaml.has('current') || !isMap(yaml.contents)) yaml.set('current', name)
  else yaml.contents.items.unshift(yaml.createPair('current', name))
}

const isCurrent = (yaml: Document, name: string): boolean => yaml.get('current') === name

function set({ yaml, file, lineOf }: ContextsDocument, { name, fields }: Edit & { kind: 'set' }) {
  const place = ['contexts', name]
  const found = yaml.getIn(place, true)
  if (!isMap(found) && !isEmpty(found)) {
    throw mistake(file, lineOf(place), `${name} is an alias (*); edit the file by hand`)
  }
  if (isEmpty(yaml.get('contexts', true))) yaml.set('contexts', yaml.createNode({}))
  if (!isMap(found)) yaml.setIn(place, yaml.createNode({}))
  const context = yaml.getIn(place, true)
  if (!isMap(context)) throw mistake(file, lineOf(['contexts']), 'contexts is not a mapping')
  for (const [field, value] of Object.entries(fields)) {
    const known = spelled(context, field)
    if (value === undefined) context.delete(known)
    else replace(yaml, context, { field: known, value })
  }
}

const isEmpty = (node: unknown): boolean =>
  node === undefined || node === null || (isScalar(node) && !node.value)

/** The field as the file spells it. */
function spelled(context: YAMLMap, field: string): string {
  for (const { key } of context.items) {
    const name = isScalar(key) ? String(key.value) : ''
    if (plainName(name) === plainName(field)) return name
  }
  return field
}

/** A comment behind the old value goes with the field, not with the value. */
function replace(
  yaml: Document,
  context: YAMLMap,
  { field, value }: { field: string; value: string | readonly string[] },
): void {
  const node = yaml.createNode(value, { flow: true })
  const pair = pairOf(context, field)
  if (pair === undefined) {
    context.set(field, node)
    return
  }
  if (isNode(pair.value)) node.comment = pair.value.comment ?? null
  pair.value = node
}

/** Reads, edits and writes the file; `edit` sees nobody else's changes in between. */
export async function changeContexts({ file }: ContextsFile, edit: Edit): Promise<void> {
  if (file === undefined) {
    throw new UsageError('no place for contexts: neither HOME nor XDG_CONFIG_HOME is set', 1)
  }
  const text = edited(await textOf(file), edit, file)
  try {
    await write(file, text)
  } catch (error) {
    throw new UsageError(`${file} cannot be written: ${reasonOf(error) ?? error}`, 1)
  }
}

async function write(file: string, text: string): Promise<void> {
  await mkdir(path.dirname(file), { recursive: true, mode: 0o700 })
  // Those who keep their settings elsewhere have a link here, which stays.
  const target = await realpath(file).catch(() => file)
  const beside = `${target}.${process.pid}`
  const handle = await open(beside, 'w', 0o600)
  try {
    await handle.writeFile(text)
    await handle.sync()
  } finally {
    await handle.close()
  }
  await rename(beside, target).catch(async (error) => {
    await rm(beside, { force: true })
    throw error
  })
}
