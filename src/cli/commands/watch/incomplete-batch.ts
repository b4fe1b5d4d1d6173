// This module declares the error that ends a watch before its command has handled a whole batch.

import { CommandExit } from '../../command.js'

interface BatchEnd {
  readonly reason: 'failure' | 'signal' | 'timeout'
  /** The number of events, from the start of the batch, for which the command has succeeded. */
  readonly handledCount: number
}

export class IncompleteBatch extends CommandExit {
  readonly end: BatchEnd

  constructor(exitCode: number, end: BatchEnd) {
    super(exitCode)
    this.end = end
  }
}
