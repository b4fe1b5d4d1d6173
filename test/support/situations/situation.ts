// This module defines a situation: a state of a real cluster, with the finding that `top` or
// `doctor` must give for it. `checkSituation` runs one, and all-situations.ts lists them.
import type { Connection } from '../../../src/connection/connection.js'
import { connected } from '../clients/connecting.js'
import {
  type ClusterOptions,
  type ProcessCluster,
  type Program,
  startProcessCluster,
  waitForLeader,
} from '../servers/cluster.js'
import { ScenarioResources } from './scenario-resources.js'

export interface Situation {
  readonly name: string
  /** The command without its endpoints and format, such as `['top', '--for=5s']`. */
  readonly args: readonly string[]
  /** The finding that the command must give, or 'none' for a healthy cluster. */
  readonly finding: ExpectedFinding | 'none'
  /** The problems that may be reported too, because the situation causes them as well. */
  readonly alsoAllowed?: readonly string[]
  /** Whether the test suite runs it. It must take about a second, and not depend on timing. */
  readonly isQuick?: true
  /** The reason why the situation cannot be created on a server, by the server's program. */
  readonly skipReasons?: Partial<Record<Program, string>>
  create(resources: SituationResources): Promise<CreatedSituation>
}

export interface ExpectedFinding {
  readonly problem: string
  /** A pattern for the finding's message, such as the member or the key that it must name. */
  readonly message?: RegExp
}

/** A finding of either command. */
export interface ReportedFinding {
  readonly problem: string
  readonly message: string
  readonly remedy: string | undefined
}

export interface CreatedSituation {
  readonly endpoints: readonly string[]
  /** Further flags of the command, such as --user. */
  readonly flags?: readonly string[]
  /** The environment of the command and of its remedy, for ETCDCTL_PASSWORD. */
  readonly env?: Readonly<Record<string, string>>
  /** What is typed when a command of the remedy prompts for a password. */
  readonly input?: string
  /** A context that is used instead of the endpoints. */
  readonly context?: string
  /**
   * Does what the remedy describes in words, such as stopping a client. It runs before the
   * remedy's commands, and returns the flags to use from then on if the remedy changes them.
   */
  followAdvice?(finding: ReportedFinding): Promise<readonly string[] | undefined>
  /** Whether the remedy's commands are only for the case that its advice fails. None then runs. */
  readonly areCommandsFallback?: true
  /** Rejects unless the cluster works again, for example because it still refuses writes. */
  verifyRecovery?(): Promise<unknown>
}

/** The server program of a run, and everything that is released when a situation ends. */
export class SituationResources extends ScenarioResources {
  readonly program: Program

  constructor(program: Program) {
    super()
    this.program = program
  }

  /** Starts members named m1, m2 and so on, and waits until they have a leader. */
  async startCluster(
    memberCount: number,
    options: Omit<ClusterOptions, 'programs'> = {},
  ): Promise<ProcessCluster> {
    const programs = Array.from({ length: memberCount }, () => this.program)
    // A single member waits for an election timeout before it elects itself.
    const timing = memberCount === 1 ? ['--heartbeat-interval=10', '--election-timeout=100'] : []
    const flags = [...timing, ...(options.flags ?? [])]
    const cluster = this.own(await startProcessCluster({ ...options, programs, flags }))
    await waitForLeader(cluster.members)
    return cluster
  }

  async connect(...args: Parameters<typeof connected>): Promise<Connection> {
    return this.own(await connected(...args))
  }
}
