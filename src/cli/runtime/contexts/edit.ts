// This module edits the contexts file, in which users save cluster configurations by name, while
// preserving comments, order and unknown fields. The file is claimed before it is read, so
// concurrent edits are not lost, and readers never see a partial file. Only its owner can read the
// file, because it may contain passwords.

import { type Document, isMap, isNode, isScalar, isSeq, type YAMLMap } from 'yaml'
import { FileClaim } from '../../../data/claim/file-claim.js'
import { ClaimError } from '../../../data/claim/target.js'
import { hasSpecialSpace } from '../../../data/documents/special-spaces.js'
import type { Files } from '../../../platform/files/files.js'
import { OperatingError } from '../../../platform/operating-error.js'
import { systemErrorText } from '../../../platform/system-error.js'
import { type CommandContext, UsageError } from '../../command.js'
import { locateContextsFile } from '../../command-line/flags/contexts-location.js'
import { parseWithOwnComments, removeEntry } from './comments.js'
import { createConfigError, normalizeFieldName } from './content.js'
import { type ContextsDocument, findMapEntry } from './document.js'
import { readContextsText } from './file.js'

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
  const document = parseWithOwnComments((text ?? newFileHeader).replaceAll('\r\n', '\n'), file)
  const { yaml } = document
  if (edit.kind === 'use') setCurrent(yaml, edit.name)
  else if (edit.kind === 'remove') {
    removeEntry(yaml.get('contexts', true), edit.name, { keepsComment: false })
    if (isCurrent(yaml, edit.name)) setCurrent(yaml, undefined)
  } else setContext(document, edit)
  const editedText = yaml.toString({ lineWidth: 0, flowCollectionPadding: false })
  return usesCrlf ? editedText.replaceAll('\n', '\r\n') : editedText
}

function setCurrent(yaml: Document, name: string | undefined): void {
  // The comment above `current` is often that of the whole file.
  if (name === undefined) removeEntry(yaml.contents, 'current', { keepsComment: true })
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
  // Quotes show that a special space is meant.
  for (const item of isSeq(node) ? node.items : [node])
    if (isScalar(item) && hasSpecialSpace(String(item.value))) item.type = 'QUOTE_DOUBLE'
  const entry = findMapEntry(context, field)
  if (entry === undefined) {
    context.set(field, node)
    return
  }
  if (isNode(entry.value)) node.comment = entry.value.comment ?? null
  entry.value = node
}

/** An edit takes milliseconds, so 5 seconds suffice for many concurrent commands. */
const attemptsMax = 200
const retryMs = 25

/** Returns an edit that depends on the file, which no other command can change meanwhile. */
type EditPlanner = () => Promise<ContextEdit>

/** Reads the contexts file, applies `edit`, and replaces the file atomically. */
export async function updateContextsFile(
  { env, clock, files }: Pick<CommandContext, 'env' | 'clock' | 'files'>,
  edit: ContextEdit | EditPlanner,
): Promise<void> {
  const { file } = locateContextsFile(env)
  if (file === undefined) {
    throw new UsageError('cannot save contexts: neither HOME nor XDG_CONFIG_HOME is set', 'failure')
  }
  for (let attempt = 1; ; attempt++) {
    try {
      return await editUnderClaim(file, edit, files)
    } catch (error) {
      const isInUse = error instanceof ClaimError && error.refusal === 'inUse'
      if (!isInUse || attempt === attemptsMax) {
        if (error instanceof OperatingError) throw error
        const reason = systemErrorText(error) ?? error
        throw new UsageError(`${file} cannot be written: ${reason}`, 'failure')
      }
    }
    await new Promise<void>((resolve) => clock.after(retryMs, resolve))
  }
}

/** Inside the loop, esbuild's translation of `using` would rethrow an earlier attempt's error. */
async function editUnderClaim(
  file: string,
  edit: ContextEdit | EditPlanner,
  files: Files,
): Promise<void> {
  await using claim = await FileClaim.acquire(file, { files, createsParents: true })
  const planned = typeof edit === 'function' ? await edit() : edit
  await claim.replace(Buffer.from(applyContextEdit(await readContextsText(file), planned, file)))
}
