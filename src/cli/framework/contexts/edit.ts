// This module edits the contexts file, in which users save cluster configurations by name, while
// preserving comments, order and unknown fields. As in Git, the new text is written to FILE.lock,
// which only one command can create, and that file is then renamed. Concurrent edits are therefore
// not lost, and readers never see a partial file. Only its owner can read the file, because it may
// contain passwords.

import { fsyncSync } from 'node:fs'
import { type FileHandle, mkdir, open, realpath, rename, rm } from 'node:fs/promises'
import path from 'node:path'
import { type Document, isMap, isNode, isScalar, type YAMLMap } from 'yaml'
import type { Clock } from '../../../platform/clock.js'
import { OperatingError } from '../../../platform/operating-error.js'
import { systemErrorText } from '../../../platform/system-error.js'
import { type CommandContext, UsageError } from '../command.js'
import { createConfigError } from './content.js'
import { type ContextsDocument, findMapEntry, parseContextsDocument } from './document.js'
import { normalizeFieldName, readContextsText } from './file.js'
import { locateContextsFile } from './location.js'

/** The fields of a context to set, by name. An undefined value removes the field. */
export type ContextFields = Readonly<Record<string, string | readonly string[] | undefined>>

export type ContextEdit =
  | { readonly kind: 'set'; readonly name: string; readonly fields: ContextFields }
  | { readonly kind: 'remove'; readonly name: string }
  /** An undefined `name` clears the current context. */
  | { readonly kind: 'use'; readonly name: string | undefined }

const newFileHeader = '# Clusters by name, for tsctl: see `tsctl help context`.\n'

/**
 * Returns the text of the contexts file after `edit`. `text` is undefined if the file does not
 * exist yet.
 */
export function applyContextEdit(
  text: string | undefined,
  edit: ContextEdit,
  file: string,
): string {
  const usesCrlf = text?.includes('\r\n') === true
  const document = parseContextsDocument((text ?? newFileHeader).replaceAll('\r\n', '\n'), file)
  const { yaml } = document
  if (edit.kind === 'use') setCurrent(yaml, edit.name)
  else if (edit.kind === 'remove') {
    yaml.deleteIn(['contexts', edit.name])
    if (isCurrent(yaml, edit.name)) setCurrent(yaml, undefined)
  } else setContext(document, edit)
  const editedText = yaml.toString({ lineWidth: 0, flowCollectionPadding: false })
  return usesCrlf ? editedText.replaceAll('\n', '\r\n') : editedText
}

function setCurrent(yaml: Document, name: string | undefined): void {
  if (name === undefined) yaml.delete('current')
  else if (yaml.has('current') || !isMap(yaml.contents)) yaml.set('current', name)
  else yaml.contents.items.unshift(yaml.createPair('current', name))
}

const isCurrent = (yaml: Document, name: string): boolean => yaml.get('current') === name

function setContext(
  { yaml, file, lineOf }: ContextsDocument,
  { name, fields }: ContextEdit & { kind: 'set' },
) {
  const keyPath = ['contexts', name]
  const existingNode = yaml.getIn(keyPath, true)
  if (!isMap(existingNode) && !isEmpty(existingNode)) {
    throw createConfigError(
      file,
      lineOf(keyPath),
      `${name} is a YAML alias (*name), which tsctl cannot update; edit the file by hand`,
    )
  }
  if (isEmpty(yaml.get('contexts', true))) yaml.set('contexts', yaml.createNode({}))
  if (!isMap(existingNode)) yaml.setIn(keyPath, yaml.createNode({}))
  const context = yaml.getIn(keyPath, true)
  if (!isMap(context))
    throw createConfigError(file, lineOf(['contexts']), '"contexts" is not a mapping')
  for (const [field, value] of Object.entries(fields)) {
    const existingName = spellingInFile(context, field)
    if (value === undefined) context.delete(existingName)
    else setField(yaml, context, { field: existingName, value })
  }
}

const isEmpty = (node: unknown): boolean =>
  node === undefined || node === null || (isScalar(node) && !node.value)

/**
 * Returns the field's name as it is spelled in the file, or `field` if the file does not have it.
 */
function spellingInFile(context: YAMLMap, field: string): string {
  for (const { key } of context.items) {
    const name = isScalar(key) ? String(key.value) : ''
    if (normalizeFieldName(name) === normalizeFieldName(field)) return name
  }
  return field
}

/** Sets a field and keeps the trailing comment of its old value. */
function setField(
  yaml: Document,
  context: YAMLMap,
  { field, value }: { field: string; value: string | readonly string[] },
): void {
  const node = yaml.createNode(value, { flow: true })
  const entry = findMapEntry(context, field)
  if (entry === undefined) {
    context.set(field, node)
    return
  }
  if (isNode(entry.value)) node.comment = entry.value.comment ?? null
  entry.value = node
}

/** Reads the contexts file, applies `edit`, and replaces the file atomically. */
export async function updateContextsFile(
  { env, clock }: Pick<CommandContext, 'env' | 'clock'>,
  edit: ContextEdit,
): Promise<void> {
  const { file } = locateContextsFile(env)
  if (file === undefined) {
    throw new UsageError('cannot save contexts: neither HOME nor XDG_CONFIG_HOME is set', 'failure')
  }
  try {
    await replaceUnderLock(file, clock, async () =>
      applyContextEdit(await readContextsText(file), edit, file),
    )
  } catch (error) {
    if (error instanceof OperatingError) throw error
    throw new UsageError(`${file} cannot be written: ${systemErrorText(error) ?? error}`, 'failure')
  }
}

async function replaceUnderLock(file: string, clock: Clock, getText: () => Promise<string>) {
  await mkdir(path.dirname(file), { recursive: true, mode: 0o700 })
  // The file may be a symbolic link, as with managed dotfiles, so replace its target.
  const target = await realpath(file).catch(() => file)
  const lockPath = `${target}.lock`
  const handle = await createLockFile(lockPath, clock)
  try {
    try {
      await handle.writeFile(await getText())
      fsyncSync(handle.fd) // Under Yarn's Plug'n'Play, `handle.sync` is not implemented.
    } finally {
      await handle.close()
    }
    await rename(lockPath, target)
  } catch (error) {
    await rm(lockPath, { force: true })
    throw error
  }
}

/** An edit takes milliseconds, so 5 seconds suffice for many concurrent commands. */
const lockAttemptsMax = 200
const lockRetryMs = 25

async function createLockFile(lockPath: string, clock: Clock): Promise<FileHandle> {
  for (let attempt = 0; attempt < lockAttemptsMax; attempt++) {
    try {
      return await open(lockPath, 'wx', 0o600)
    } catch (error) {
      if ((error as NodeJS.ErrnoException).code !== 'EEXIST') throw error
    }
    await new Promise<void>((resolve) => clock.after(lockRetryMs, resolve))
  }
  const problem = 'another command is changing the contexts'
  throw new UsageError(`${problem}; if none is running, remove ${lockPath}`, 'failure')
}
