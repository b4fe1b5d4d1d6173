// This module declares the error of a tunnel that a forward proxy did not open.

import { type ProxyFault, TunnelError } from '../../protocol/grpc/client/dial-error.js'

const problems: Readonly<Record<ProxyFault, string>> = {
  proxyDown: 'cannot be reached',
  notProxy: 'does not respond as a proxy',
  proxyLoginFailed: 'refuses the login',
  proxyTargetFailed: 'does not connect to it',
}

export class ProxyError extends TunnelError {
  readonly code = 'proxyFailed'
  readonly fault: ProxyFault
  /** The proxy's URL, without a login. */
  readonly proxy: string
  readonly detail: string

  constructor(fault: ProxyFault, proxy: string, detail: string) {
    super(`the proxy ${proxy} ${problems[fault]} (${detail})`)
    this.fault = fault
    this.proxy = proxy
    this.detail = detail
  }
}
