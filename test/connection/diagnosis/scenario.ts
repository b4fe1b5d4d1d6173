// This module defines the failure scenarios of the diagnosis tests: how one is described, and how
// the CLI is run in it.
import { readFile } from 'node:fs/promises'
import type { Symptom } from '../../../src/connection/diagnosis/diagnosis.js'
import { type Run, type RunOptions, run } from '../../support/cli/run.js'
import { tlsFixture } from '../../support/network/tls-fixture.js'
import { repetitions } from '../../support/runner/repetitions.js'
import type { SkipOptions } from '../../support/runner/skipping.js'
import type { ScenarioResources } from '../../support/situations/scenario-resources.js'

export interface Scenario {
  readonly name: string
  /** The arguments of the command under test. The default is `get k`. */
  readonly args?: readonly string[]
  /**
   * The problem that is explained above the error of the command, or undefined if the command
   * succeeds.
   */
  readonly get: Symptom | undefined
  /** The expected exit code of the command. The default is 1. */
  readonly code?: number
  /**
   * Whether the command keeps trying until its timeout, because the server might start in the
   * meantime.
   */
  readonly waits?: true
  /** A problem that must be among the findings of `doctor`. */
  readonly doctor: Symptom
  /**
   * Whether the finding is a warning, for which `doctor` exits with 0, or with 1 under --strict.
   */
  readonly isWarning?: true
  /**
   * Whether only the scheduled tier runs the scenario, because it waits for real elections or long
   * timeouts, or needs a large database.
   */
  readonly isScheduled?: true
  /** What the machine must have, such as `needsEtcd`. */
  readonly needs?: SkipOptions
  /**
   * Whether the command runs as an unprivileged user. This affects the whole process while the
   * command runs.
   */
  readonly isUnprivileged?: true
  readonly setUp: (resources: ScenarioResources) => Promise<ScenarioSetup>
}

/** How to run the CLI in a scenario, and what a user who follows the remedy knows or does. */
export interface ScenarioSetup extends RunOptions {
  readonly flags: readonly string[]
  readonly isUnprivileged?: boolean
  /**
   * The values for flags that the remedy prints with a placeholder, such as `--cacert=FILE`, keyed
   * by flag name.
   */
  readonly fill?: Readonly<Record<string, string>>
  /**
   * Applies a remedy that is not a shell command, such as starting a server, and returns the
   * changes to the setup.
   */
  readonly fixManually?: () => Promise<Partial<ScenarioSetup> | undefined>
  /** The reason why the test does not apply the remedy, or a note that there is none. */
  readonly skipRemedyReason?: string
}

export const endpointFlags = (...endpoints: string[]): readonly string[] => [
  `--endpoints=${endpoints.join(',')}`,
]

export async function pem(...names: string[]): Promise<string> {
  return (await Promise.all(names.map((name) => readFile(tlsFixture(name), 'utf8')))).join('')
}

/** The user ID of `nobody`, who can read only world-readable files. */
const nobodyId = 65_534

/**
 * Loading the system's authorities takes most of the time of a command with TLS, so CI
 * replaces them with one that has signed none of the scenarios' certificates.
 */
const authorityEnv = repetitions<Record<string, string>>({
  always: { SSL_CERT_FILE: tlsFixture('members/ca.crt'), SSL_CERT_DIR: '/nonexistent' },
  all: {},
})

/**
 * Runs the CLI with `setup`. If the scenario tests file permissions, it runs as an unprivileged
 * user.
 */
export async function runIn(args: readonly string[], setup: ScenarioSetup): Promise<Run> {
  const { flags, isUnprivileged, fill, fixManually, skipRemedyReason, ...environment } = setup
  const isRoot = process.geteuid?.() === 0
  if (isUnprivileged && isRoot) process.seteuid?.(nobodyId)
  try {
    const env = { ...authorityEnv, ...environment.env }
    return await run(withFlags(args, flags), { connection: 'real', ...environment, env })
  } finally {
    if (isUnprivileged && isRoot) process.seteuid?.(0)
  }
}

/** Adds flags to a command line, before any child command. */
export const withFlags = (args: readonly string[], flags: readonly string[]): string[] =>
  args.toSpliced(args.includes('--') ? args.indexOf('--') : args.length, 0, ...flags)
