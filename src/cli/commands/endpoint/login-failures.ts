// This module handles the logins that fail while `endpoint` queries one member after another.

import { isAccessRefused } from '../../../connection/auth/login.js'
import { diagnoseError } from '../../../connection/diagnosis/diagnose-failure.js'
import { ConnectionError } from '../../../connection/errors.js'

/** Returns whether a login has failed because of its member, so that another may accept it. */
export const isLoginUnavailable = (error: unknown): boolean =>
  error instanceof ConnectionError && error.code === 'notConnected' && !isAccessRefused(error.cause)

/** Prefers a failure without an evident cause, because its explanation examines the cluster. */
export const chooseLoginFailure = (failures: readonly unknown[]): unknown =>
  failures.find((error) => diagnoseError(error, {}).length === 0) ?? failures[0]
