// This module parses and checks an access file, which declares users, roles and permissions:
//
//     enabled: true
//     roles:
//       shop: [{ readwrite: /shop/ }, { read: { key: /mode } }]
//     users:
//       shop: { roles: [shop], passwordFrom: { env: SHOP_PASSWORD } }
//
// Errors do not quote values, because a password may have been written into the file by mistake.

import { openEnd } from '../../protocol/etcd/key-order.js'
import { type KeyRange, prefixRange } from '../../protocol/etcd/key-range.js'
import { type DocumentNode, decodeBase64, WrittenProblem } from '../documents/document.js'
import { decodeTextFile } from '../documents/file-text.js'
import { formatOfFileName } from '../documents/input-format.js'
import { parseDocument, parseFileText } from '../documents/parse-document.js'
import { findTextMistakes } from '../documents/text-mistakes.js'
import { accessTypes, type Grant, root } from './access-state.js'
import { describeKeyList, describeWildcard } from './pattern-syntax.js'

export interface AccessFile {
  /** The name of the file in messages. */
  readonly name: string
  /** Undefined leaves authentication as it is. */
  readonly enabled: { readonly value: boolean; readonly line: number } | undefined
  /** Undefined if the file has no such section. The role root is never included. */
  readonly roles: ReadonlyMap<string, readonly DeclaredGrant[]> | undefined
  readonly users: ReadonlyMap<string, DeclaredUser> | undefined
}

export interface DeclaredGrant extends Grant {
  readonly line: number
}

export interface DeclaredUser {
  readonly line: number
  /** The user's roles, each with the line that names it. */
  readonly roles: ReadonlyMap<string, number>
  readonly login: PasswordSource | 'certificateOnly' | undefined
}

export interface PasswordSource {
  readonly kind: 'env' | 'file'
  /** The name of the variable, or the path of the file. */
  readonly name: string
  readonly line: number
}

/** Public format: the fields of each mapping, which schemas/access.schema.json repeats. */
export const accessFileFields = {
  file: ['enabled', 'roles', 'users', '$schema'],
  user: ['roles', 'passwordFrom', 'certificateOnly'],
  passwordFrom: ['env', 'file'],
  permission: accessTypes,
  range: ['key', 'prefix', 'from', 'to', 'keyBase64', 'prefixBase64', 'fromBase64', 'toBase64'],
} as const

/**
 * Parses the content of an access file. If the file is valid, `onMistake` then receives a message
 * for each likely mistake.
 * @throws InputError naming the file, the line and the cause
 */
export async function parseAccessFile(
  content: Buffer,
  name: string,
  onMistake?: (message: string) => void,
): Promise<AccessFile> {
  const fileText = decodeTextFile(content, name)
  return parseFileText(fileText, { file: name, formats: 'YAML or JSON' }, async (text) => {
    const mistakes: { line: number; message: string }[] = findTextMistakes(text, {
      isCrLineEnd: false,
    })
    const document = await parseDocument(text, {
      format: formatOfFileName(name),
      onMistake(problem) {
        // Such a mistake may be the cause of an unknown field, so it is reported first.
        onMistake?.(`${name}, line ${problem.line}: ${problem.message}`)
      },
    })
    const { enabled, roles, users } = readFields(document, 'the file', accessFileFields.file)
    if (!enabled && !roles && !users)
      throw new WrittenProblem(
        document.line,
        'expected one of the fields "enabled", "roles" or "users"',
      )
    const file: AccessFile = {
      name,
      enabled: enabled && { value: readBoolean(enabled, 'enabled'), line: enabled.line },
      roles: roles && readRoles(roles),
      users: users && new Map(readNamed(users, 'users').map((user) => [user.name, readUser(user)])),
    }
    for (const line of findEmptyBlocks(document))
      mistakes.push({ line, message: emptyBlockMessage })
    for (const { line, message } of mistakes) onMistake?.(`${name}, line ${line}: ${message}`)
    return file
  })
}

export interface PatternGrant {
  readonly role: string
  readonly grant: DeclaredGrant
  readonly isWildcard: boolean
  readonly message: string
}

/** Returns each grant whose key or prefix is written as a pattern or a list. */
export function findPatternGrants({ name, roles = new Map() }: AccessFile): PatternGrant[] {
  return [...roles].flatMap(([role, grants]) =>
    grants.flatMap((grant) => {
      const { key, range_end: end, line } = grant
      if (end.length > 0 && !end.equals(prefixRange(key).range_end)) return []
      const wildcard = describeWildcard(String(key))
      const text = wildcard
        ? `${wildcard}; write a prefix without it`
        : describeKeyList(String(key))
      if (text === undefined) return []
      return {
        role,
        grant,
        isWildcard: wildcard !== undefined,
        message: `${name}, line ${line}: ${text}`,
      }
    }),
  )
}

const emptyBlockMessage =
  'the value is empty, because YAML reads > or | as the start of a block; write "" if you mean that'

/** Returns the lines of the empty blocks. As a prefix, such a block would grant every key. */
function findEmptyBlocks(node: DocumentNode): number[] {
  if (node.kind === 'text') return node.isEmptyBlock ? [node.line] : []
  return (node.kind === 'list' ? node.items : [...node.values.values()]).flatMap(findEmptyBlocks)
}

interface NamedNode {
  readonly name: string
  readonly line: number
  readonly node: DocumentNode
}

const isNull = (node: DocumentNode): boolean => node.kind === 'text' && node.literal === 'null'

/** Returns the entries of a mapping. A name without a value counts as an empty mapping. */
function readNamed(mapping: DocumentNode, what: string): NamedNode[] {
  if (isNull(mapping)) return []
  if (mapping.kind !== 'names') throw new WrittenProblem(mapping.line, `${what} must be a mapping`)
  return Array.from(mapping.values, ([name, node]) => {
    const line = mapping.nameLines.get(name) ?? node.line
    if (name === '') throw new WrittenProblem(line, `a name in ${what} is empty`)
    return { name, line, node }
  })
}

function readFields<Field extends string>(
  mapping: DocumentNode,
  what: string,
  known: readonly Field[],
): Partial<Record<Field, DocumentNode>> {
  const fields: Partial<Record<Field, DocumentNode>> = {}
  for (const { name, line, node } of readNamed(mapping, what)) {
    const field = known.find((candidate) => candidate === name)
    if (field === undefined) throw new WrittenProblem(line, describeUnknown(name, what, known))
    fields[field] = node
  }
  return fields
}

function describeUnknown(name: string, what: string, known: readonly string[]): string {
  // In `{ password:secret }`, which lacks a space, the value is part of the name.
  const [shownName] = name.split(/[:=\s]/, 1)
  const problem = `unknown field ${JSON.stringify(shownName)} in ${what}`
  if (/^(hashed)?password$/i.test(shownName ?? ''))
    return (
      `${problem}: passwords are not allowed in this file; ` +
      'use passwordFrom with the field "env" or "file"'
    )
  const listed = known.filter((field) => !/^\$|Base64$/.test(field))
  return `${problem}; the fields are ${listed.join(', ')}`
}

function readList(node: DocumentNode, what: string): readonly DocumentNode[] {
  if (isNull(node)) return []
  if (node.kind !== 'list') throw new WrittenProblem(node.line, `${what} must be a list`)
  return node.items
}

function readText(node: DocumentNode, what: string): string {
  if (node.kind === 'text' && !isNull(node)) return node.text
  throw new WrittenProblem(node.line, `${what} must be text`)
}

function readBoolean(node: DocumentNode, what: string): boolean {
  const literal = node.kind === 'text' ? node.literal : undefined
  if (literal === 'true' || literal === 'false') return literal === 'true'
  throw new WrittenProblem(node.line, `${what} must be true or false, without quotes`)
}

function readRoles(section: DocumentNode): Map<string, DeclaredGrant[]> {
  const roles = new Map<string, DeclaredGrant[]>()
  for (const { name, line, node } of readNamed(section, 'roles')) {
    const grants = readList(node, `the permissions of role ${name}`).flatMap(readPermission)
    if (name !== root) roles.set(name, grants)
    else if (grants.length > 0)
      throw new WrittenProblem(line, 'the role root always has full access; remove its permissions')
  }
  return roles
}

function readPermission(item: DocumentNode): DeclaredGrant[] {
  const fields = readFields(item, 'a permission', accessFileFields.permission)
  const grants = accessTypes.flatMap((access) => {
    const node = fields[access]
    return node === undefined ? [] : [{ access, ...readRange(node), line: node.line }]
  })
  if (grants.length > 0) return grants
  throw new WrittenProblem(item.line, 'a permission needs read, write or readwrite')
}

const rangeForms = '{ key: … }, { prefix: … } or { from: …, to: … }'

function readRange(node: DocumentNode): KeyRange {
  if (node.kind !== 'names') {
    if (node.kind === 'text' && !node.bytes && node.text.endsWith('/'))
      return prefixRange(Buffer.from(node.text))
    throw new WrittenProblem(node.line, `expected a prefix that ends with /, or ${rangeForms}`)
  }
  const fields = readFields(node, 'a range of keys', accessFileFields.range)
  const [key, prefix, from, to] = (['key', 'prefix', 'from', 'to'] as const).map((name) =>
    readBytes(name, { plain: fields[name], base64: fields[`${name}Base64`] }),
  )
  const fieldCount = node.values.size
  if (key && fieldCount === 1) return { key, range_end: Buffer.alloc(0) }
  if (prefix && fieldCount === 1) return prefixRange(prefix)
  if (to?.length === 0)
    throw new WrittenProblem(node.line, 'the field "to" is empty; omit it for no limit')
  if (from && fieldCount === (to ? 2 : 1)) return { key: from, range_end: to ?? openEnd }
  throw new WrittenProblem(node.line, `expected ${rangeForms}`)
}

function readBytes(
  name: string,
  { plain, base64 }: { plain: DocumentNode | undefined; base64: DocumentNode | undefined },
): Buffer | undefined {
  if (plain?.kind === 'text' && plain.bytes) return plain.bytes
  if (plain !== undefined) return Buffer.from(readText(plain, name))
  if (base64 === undefined) return undefined
  const bytes = decodeBase64(readText(base64, `${name}Base64`))
  if (bytes === undefined) throw new WrittenProblem(base64.line, `${name}Base64 is not base64`)
  return bytes
}

function readUser({ name, line, node }: NamedNode): DeclaredUser {
  const fields = readFields(node, `user ${name}`, accessFileFields.user)
  const items = fields.roles ? readList(fields.roles, `the roles of user ${name}`) : []
  const roles = new Map(items.map((item) => [readText(item, 'the name of a role'), item.line]))
  const source = fields.passwordFrom && readPasswordSource(fields.passwordFrom)
  if (!fields.certificateOnly || !readBoolean(fields.certificateOnly, 'certificateOnly'))
    return { line, roles, login: source }
  if (source === undefined) return { line, roles, login: 'certificateOnly' }
  throw new WrittenProblem(line, `user ${name} has both passwordFrom and certificateOnly`)
}

function readPasswordSource(node: DocumentNode): PasswordSource {
  const { line } = node
  const problem = 'passwordFrom must be { env: VARIABLE } or { file: PATH }'
  if (node.kind !== 'names' || node.values.size !== 1) throw new WrittenProblem(line, problem)
  const { env, file } = readFields(node, 'passwordFrom', accessFileFields.passwordFrom)
  const kind = env ? 'env' : 'file'
  const name = readText(env ?? file ?? node, kind)
  if (name === '') throw new WrittenProblem(line, problem)
  if (env && !/^[A-Za-z_]\w*$/.test(name))
    throw new WrittenProblem(line, 'env must be the name of a variable, without $')
  return { kind, name, line }
}
