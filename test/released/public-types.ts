// This module collects the names that a program can use through the package's entry points:
// exports, fields, methods, options and the values of string unions. They are recorded as a graph
// of types without type names, so an internal type can be renamed or moved, but none of its members
// can.
import path from 'node:path'
import {
  API,
  type Checker,
  ObjectFlags,
  SignatureKind,
  SymbolFlags,
  type Type,
  type Symbol as TypeSymbol,
} from 'typescript/unstable/sync'

/**
 * A node maps the label of each edge to the index of the node that it leads to. Node 0 is
 * entry-points.ts. The labels are `.name` for a member, `(0)` for a parameter, `()` for a result,
 * `<0>` for a type argument, `[]` for an index signature and `="text"` for a string literal.
 */
export type TypeGraph = readonly Readonly<Record<string, number>>[]

type Edge = readonly [label: string, types: readonly (Type | undefined)[]]

const root = path.join(import.meta.dirname, '../..')

/** A generic type that expands without end must fail the test instead of hanging it. */
const maxNodes = 20_000

/** These classes are exported with `export type`, so a program cannot call their constructors. */
const typeOnlyClasses = ['Cache', 'Transaction']

export function currentTypeGraph(): TypeGraph {
  const api = new API({ cwd: root })
  try {
    // The project of the whole checkout would also load every test and its libraries.
    const config = path.join(import.meta.dirname, 'entry-points.tsconfig.json')
    const snapshot = api.updateSnapshot({ openProjects: [config] })
    const [project] = snapshot.getProjects()
    const file = project?.program.getSourceFile(path.join(import.meta.dirname, 'entry-points.ts'))
    const module = file && project?.checker.getSymbolAtLocation(file)
    if (project === undefined || module === undefined) throw new Error('cannot load entry points')
    return buildGraph(project.checker, module)
  } finally {
    api.close()
  }
}

/** Returns the paths that exist in `released` but not in `current`. Additions are allowed. */
export function missingNames(released: TypeGraph, current: TypeGraph): string[] {
  const missing: string[] = []
  const visited = new Set<string>()
  const queue = [{ before: 0, after: 0, route: '' }]
  for (const { before, after, route } of queue) {
    if (visited.has(`${before} ${after}`)) continue
    visited.add(`${before} ${after}`)
    for (const [label, target] of Object.entries(released[before] ?? {})) {
      const currentTarget = current[after]?.[label]
      if (currentTarget === undefined) missing.push(route + label)
      else queue.push({ before: target, after: currentTarget, route: route + label })
    }
  }
  return missing
}

/**
 * Builds the graph. A node represents a set of types, so that the order of union members and
 * overloads does not matter.
 */
function buildGraph(checker: Checker, module: TypeSymbol): TypeGraph {
  const indexes = new Map<string, number>()
  const pending: Type[][] = []
  function indexOf(types: readonly (Type | undefined)[]): number {
    const parts = [...new Set(types.flatMap((type) => constituents(checker, type)))]
    const key = String(parts.map(({ id }) => id).sort())
    const index = indexes.get(key) ?? pending.push(parts) - 1
    if (index > maxNodes) throw new Error(`the public types have more than ${maxNodes} nodes`)
    indexes.set(key, index)
    return index
  }
  indexOf([checker.getTypeOfSymbol(module)])
  const graph: Record<string, number>[] = []
  // indexOf() appends to `pending` during the loop.
  for (const types of pending) {
    const merged = new Map<string, (Type | undefined)[]>()
    for (const [label, targets] of types.flatMap((type) => edgesOf(checker, type))) {
      merged.set(label, [...(merged.get(label) ?? []), ...targets])
    }
    graph.push(Object.fromEntries([...merged].map(([label, all]) => [label, indexOf(all)])))
  }
  return graph
}

/** Flattens a type into the object types and string literals that it can be. */
function constituents(checker: Checker, type: Type | undefined): Type[] {
  if (type === undefined) return []
  const flatten = (types: readonly (Type | undefined)[]): Type[] =>
    types.flatMap((part) => constituents(checker, part))
  if (type.isUnionType() || type.isIntersectionType()) return flatten(type.getTypes())
  if (type.isTypeParameter()) return flatten([checker.getConstraintOfTypeParameter(type)])
  if (type.isConditionalType() || type.isIndexedAccessType()) {
    return flatten([checker.getBaseConstraintOfType(type)].filter((base) => base !== type))
  }
  return type.isObjectType() || type.isStringLiteralType() ? [type] : []
}

const isExternal = ({ declarations }: TypeSymbol): boolean =>
  declarations.length > 0 && declarations.every((node) => node.path.includes('/node_modules/'))

function edgesOf(checker: Checker, type: Type): Edge[] {
  if (type.isStringLiteralType()) return [[`=${JSON.stringify(type.value)}`, []]]
  const symbol = type.getSymbol()
  if (symbol !== undefined && symbol.flags & SymbolFlags.ValueModule) {
    if (isExternal(symbol)) return []
    return checker.getExportsOfModule(symbol).map((item) => exportEdge(checker, item))
  }
  // Partial<T> and Omit<T> are declared by TypeScript, but their members are ours.
  const isMapped = type.isObjectType() && (type.objectFlags & ObjectFlags.Mapped) !== 0
  if (checker.isTupleType(type) || (symbol !== undefined && isExternal(symbol) && !isMapped)) {
    const typeArguments = type.isTypeReference() ? checker.getTypeArguments(type) : []
    const count = checker.isArrayType(type) ? 1 : typeArguments.length
    return typeArguments.slice(0, count).map((argument, at) => [`<${at}>`, [argument]])
  }
  const members = checker
    .getPropertiesOfType(type)
    .filter((member) => !isExternal(member) && !member.name.includes('#'))
  return [
    // The name of a member such as [Symbol.asyncDispose] ends with an id that varies.
    ...members.map((member): Edge => {
      return [`.${member.name.replace(/@\d+$/, '')}`, [checker.getTypeOfSymbol(member)]]
    }),
    ...checker.getIndexInfosOfType(type).map(({ valueType }): Edge => ['[]', [valueType]]),
    ...signatureEdges(checker, type),
  ]
}

function exportEdge(checker: Checker, exported: TypeSymbol): Edge {
  const symbol = exported.flags & SymbolFlags.Alias ? checker.getAliasedSymbol(exported) : exported
  const isValue =
    (symbol.flags & SymbolFlags.Value) !== 0 && !typeOnlyClasses.includes(exported.name)
  const value = isValue ? checker.getTypeOfSymbol(symbol) : undefined
  const type = symbol.flags & SymbolFlags.Type ? checker.getDeclaredTypeOfSymbol(symbol) : undefined
  return [`.${exported.name}`, [value, type]]
}

function signatureEdges(checker: Checker, type: Type): Edge[] {
  return [SignatureKind.Call, SignatureKind.Construct]
    .flatMap((kind) => checker.getSignaturesOfType(type, kind))
    .flatMap((signature): Edge[] => [
      ...signature
        .getParameters()
        .map((parameter, at): Edge => [`(${at})`, [checker.getTypeOfSymbol(parameter)]]),
      ['()', [checker.getReturnTypeOfSignature(signature)]],
    ])
}
