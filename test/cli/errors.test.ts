// Tests the exit code of each kind of error.
import { expect, test } from 'vitest'
import { CommandError, CommandExit, exitCodeOf, UsageError } from '../../src/cli/errors.js'
import { UnsupportedFormatError } from '../../src/cli/output/result.js'
import { SelectionError } from '../../src/cli/output/selection/selection-error.js'
import { GuardError } from '../../src/connection/contracts/guard.js'
import { ConnectionError } from '../../src/connection/errors.js'
import { MirrorError, ResetRequiredError } from '../../src/data/mirror/mirror.js'
import { ContextError } from '../../src/platform/abort/context-error.js'
import { EtcdError } from '../../src/protocol/etcd/rpc-errors.js'
import { RpcError, Status } from '../../src/protocol/grpc/status.js'

test.each([
  ['a bug', new TypeError('x'), 1],
  ['an error of another library', Object.assign(new Error('x'), { exitCode: 0 }), 1],
  ['a rejected request', new EtcdError('permissionDenied'), 1],
  ['a gRPC status', new RpcError(Status.notFound, 'x'), 1],
  ['a timeout', new ContextError('deadlineExceeded'), 1],
  ['a failed command', new CommandError('x'), 1],
  ['a failed login', new ConnectionError('x'), 2],
  ['an unknown format', UnsupportedFormatError.unknownName('x'), 4],
  ['a malformed condition', new SelectionError('x'), 4],
  ['an interrupted command', new CommandError('x', { code: 'interrupted' }), 5],
  ['a guard', new GuardError('x', { hint: 'y', context: 'z', prefixes: [] }), 7],
  ['a refusal of a mirror', new MirrorError('x'), 7],
  ['a mirror that needs a reset', new ResetRequiredError('x'), 7],
  ['a child process', new CommandExit(42), 42],
  ['invalid arguments', new UsageError('x'), 128],
  ['an unusable TLS file', new ConnectionError('x', { exitCode: 128 }), 128],
])('%s has its exit code', (_, error, exitCode) => {
  expect(exitCodeOf(error)).toBe(exitCode)
})
