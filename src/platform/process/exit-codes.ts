// This module names the exit codes. All but `conditionNotMet` are those of etcdctl. A command that
// runs a child process may also exit with the child's code.

export const ExitCode = {
  success: 0,
  failure: 1,
  noConnection: 2,
  /** `tsctl server` cannot parse a flag. It has the code of Go's flag package, as etcd does. */
  invalidServerFlag: 2,
  /** The input of `txn` or `watch` cannot be read. */
  invalidInput: 3,
  /** A flag has a value that is not supported, such as an output format. */
  unsupportedValue: 4,
  /** The command was interrupted, or no snapshot was saved. */
  interrupted: 5,
  ioFailure: 6,
  /** A condition did not hold, or a change was declined or forbidden. */
  conditionNotMet: 7,
  invalidArguments: 128,
} as const
