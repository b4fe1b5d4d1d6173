// This module lists the commands that are available when the CLI is invoked as etcdutl. None of
// them needs a server.
import type { CommandEntry } from '../command-line/resolve-command.js'

const maintenance = 'Cluster maintenance commands'
const utility = 'Utility commands'

export const etcdutlRegistry: readonly CommandEntry[] = [
  {
    name: 'defrag',
    summary: 'Shrinks the database of a stopped member to the size of its contents',
    helpSection: maintenance,
    load: async () => (await import('./defrag/offline.js')).offlineDefragCommand,
  },
  {
    name: 'snapshot',
    summary: 'Inspects a snapshot file, or restores a member from it',
    helpSection: maintenance,
    load: async () => (await import('./snapshot.js')).offlineSnapshotCommand,
  },
  {
    name: 'hashkv',
    summary: 'Prints the hash of the key-value history in a database file',
    helpSection: maintenance,
    load: async () => (await import('./snapshot.js')).hashKvCommand,
  },
  {
    name: 'version',
    summary: 'Prints the version of etcdutl',
    helpSection: utility,
    load: async () => (await import('./version.js')).versionCommand,
  },
  {
    name: 'completion',
    summary: 'Prints a completion script for a shell',
    helpSection: utility,
    load: async () => (await import('./completion.js')).createCompletionCommand(etcdutlRegistry),
  },
  {
    name: 'migrate',
    summary: 'Prepares the data directory of a stopped member for another version of etcd',
    helpSection: maintenance,
    load: async () => (await import('./migrate.js')).migrateCommand,
  },
  {
    name: 'help',
    summary: 'Prints help about a command',
    helpSection: utility,
    load: async () => (await import('../help/help.js')).createHelpCommand(etcdutlRegistry),
  },
]
