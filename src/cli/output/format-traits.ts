// This module declares what each output format can do. Commands and the output plan read these
// traits, and never compare the name of a format. `format.ts` loads the code of each.

const noTraits = {
  /** It prints the text that the command itself has for its result. */
  isText: false,
  /** It stands in for that text, because a script has requested some columns or a count. */
  replacesText: false,
  /** It prints the server's messages verbatim, beginning with their header. */
  isVerbatim: false,
  /** It prints nothing but columns. */
  hasColumns: false,
  /** It prints the readable cells of columns, which may be shortened, instead of their values. */
  hasCells: false,
  /** It fits all rows to a width, so its lines cannot be written separately. */
  isFitted: false,
  /** It accepts --columns and --where. */
  isSelectable: false,
  /** It can print rows that are not a response of etcd. */
  printsLists: false,
  /** People read it, so sentences may stand beside its rows. */
  isForPeople: false,
  /** People read it in a terminal, so it may also have colors and hints. */
  isForTerminal: false,
  /** With --columns or --count-by, `jsonArrayFormat` replaces it for a list. */
  hasArrayForm: false,
  /** etcdctl has it too. */
  isInEtcdctl: false,
  /** etcdctl refuses `get --count-only` in it. */
  refusesCount: false,
  /** The command of a `watch` receives each event in it, on standard input. */
  isCommandInput: false,
}

export interface OutputFormat extends Readonly<typeof noTraits> {
  readonly name: string
  /** It is false if the user has mistyped the name, which is refused only when it matters. */
  readonly isKnown: boolean
  /** The syntax in which it prints a nested document, if it can. */
  readonly documentSyntax?: 'json' | 'yaml'
}

const rows = { hasColumns: true, isSelectable: true, printsLists: true }
const terminal = { isForPeople: true, isForTerminal: true, refusesCount: true, isInEtcdctl: true }
const verbatim = { isVerbatim: true, isInEtcdctl: true }

/** The values of --write-out. Its help, completion and check all derive from this table. */
const traitsByName = {
  simple: { ...terminal, isText: true, isSelectable: true, printsLists: true },
  json: {
    ...verbatim,
    refusesCount: true,
    printsLists: true,
    hasArrayForm: true,
    documentSyntax: 'json',
  },
  fields: verbatim,
  protobuf: { ...verbatim, refusesCount: true },
  table: { ...rows, ...terminal, hasCells: true, isFitted: true },
  jsonl: { ...rows, isCommandInput: true },
  yaml: { ...rows, documentSyntax: 'yaml' },
  csv: rows,
  markdown: { ...rows, hasCells: true, isForPeople: true },
} satisfies Record<string, Partial<OutputFormat>>

export type FormatName = keyof typeof traitsByName

// The cast is safe because the object has no other keys.
export const formatNames = Object.keys(traitsByName) as readonly FormatName[]

export function findFormat(name: string): OutputFormat {
  const known = formatNames.find((it) => it === name)
  return { ...noTraits, ...(known && traitsByName[known]), name, isKnown: known !== undefined }
}

export const formatsWith = (trait: keyof typeof noTraits): readonly FormatName[] =>
  formatNames.filter((name) => findFormat(name)[trait])

/** The plan chooses these for --count-only, and for the simple format with --columns. */
export function scriptFormat(name: 'count' | 'tab-separated'): OutputFormat {
  return { ...noTraits, ...rows, replacesText: true, name, isKnown: true }
}

/** The plan chooses this for -w json if the line selects from a list. */
export const jsonArrayFormat: OutputFormat = {
  ...noTraits,
  ...rows,
  name: 'json-array',
  isKnown: true,
}
