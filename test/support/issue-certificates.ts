// This module issues certificates with the program openssl.
import { execFileSync } from 'node:child_process'
import { writeFileSync } from 'node:fs'
import path from 'node:path'
import { findProgram } from './find-program.js'
import { needsInstalled } from './skipping.js'

export const needsOpenssl = needsInstalled(findProgram('openssl') !== undefined, 'openssl')

const keyTypes = {
  ec: ['ec', '-pkeyopt', 'ec_paramgen_curve:P-256'],
  p384: ['ec', '-pkeyopt', 'ec_paramgen_curve:P-384'],
  p521: ['ec', '-pkeyopt', 'ec_paramgen_curve:P-521'],
  rsa: ['rsa:2048'],
  rsa512: ['rsa:512'],
  ed25519: ['ed25519'],
}

export interface Template {
  extensions?: readonly string[]
  key?: keyof typeof keyTypes
  days?: number
  /** The common name, or '' for none. The default is the name of the file. */
  name?: string
  digest?: 'sha1' | 'sha256'
}

export function createIssuer(folder: string) {
  let count = 0

  /** Returns the path of a new certificate, whose key is in the same path with `.key` appended. */
  function issue(template: Template, issuer?: string): string {
    const file = path.join(folder, `c${count++}`)
    const { extensions = [], key = 'ec', days = 2, name = path.basename(file), digest } = template
    const openssl = (args: string[], input = '') =>
      execFileSync('openssl', args, { input, encoding: 'utf8', stdio: 'pipe' })
    const newKey = ['-newkey', ...keyTypes[key], '-nodes', '-keyout', `${file}.key`]
    const request = openssl([
      'req',
      '-new',
      '-subj',
      name === '' ? '/O=unnamed' : `/CN=${name}`,
      ...newKey,
    ])
    writeFileSync(`${file}.ext`, extensions.join('\n'))
    const signer = issuer ? ['-CA', issuer, '-CAkey', `${issuer}.key`] : ['-signkey', `${file}.key`]
    const rest = ['-set_serial', `${count}`, '-days', `${days}`, '-extfile', `${file}.ext`]
    if (digest !== undefined) rest.push(`-${digest}`)
    openssl(['x509', '-req', ...signer, ...rest, '-out', file], request)
    return file
  }

  const issueAuthority = ({ extensions = [], ...rest }: Template = {}, issuer?: string): string =>
    issue({ ...rest, extensions: ['basicConstraints=critical,CA:TRUE', ...extensions] }, issuer)

  return { issue, issueAuthority }
}
