// This module lists the help topics, which are the pages of `tsctl help` that describe no command.
// The overview, the `help` command and completion all read this list.

export interface HelpTopic {
  readonly name: string
  readonly summary: string
  /** Returns the text. It is loaded lazily, because the usage after an error needs none of it. */
  load(): Promise<string>
}

export const helpTopics: readonly HelpTopic[] = [
  {
    name: 'environment',
    summary: 'The environment variables that tsctl reads and sets',
    load: async () => (await import('./topics/environment.js')).formatEnvironmentHelp(),
  },
  {
    name: 'exit-codes',
    summary: 'The meaning of each exit code',
    load: async () => (await import('./topics/exit-codes.js')).formatExitCodesHelp(),
  },
  {
    name: 'formatting',
    summary: 'How to print tables, choose columns, and select and sort rows',
    load: async () => (await import('./topics/formatting.js')).formattingHelp,
  },
  {
    name: 'sources',
    summary: 'The revisions, backups and clusters that --from can read',
    load: async () => (await import('./topics/sources.js')).sourcesHelp,
  },
]
