// This module issues certificates, including weak and invalid ones.
import {
  createHash,
  createPrivateKey,
  createPublicKey,
  generateKeyPairSync,
  type KeyObject,
  sign,
  X509Certificate,
} from 'node:crypto'
import { readFileSync, writeFileSync } from 'node:fs'
import path from 'node:path'
import { AsnConvert, OctetString } from '@peculiar/asn1-schema'
import * as x509 from '@peculiar/asn1-x509'

const keyTypes = {
  ec: () => generateKeyPairSync('ec', { namedCurve: 'P-256' }),
  p384: () => generateKeyPairSync('ec', { namedCurve: 'P-384' }),
  p521: () => generateKeyPairSync('ec', { namedCurve: 'P-521' }),
  rsa: () => generateKeyPairSync('rsa', { modulusLength: 2048 }),
  rsa512: () => generateKeyPairSync('rsa', { modulusLength: 512 }),
  ed25519: () => generateKeyPairSync('ed25519'),
}

export interface Template {
  key?: keyof typeof keyTypes
  /** With a negative number, the certificate has expired. */
  days?: number
  /** The common name, or '' for none. The default is the name of the file. */
  name?: string
  digest?: 'sha1' | 'sha256'
  /** `IP:ADDRESS` or `DNS:NAME`. */
  altName?: string
  /** A name constraint: `IP:ADDRESS/BITS` or `DNS:DOMAIN`. */
  permits?: string
  hasNonCriticalConstraint?: boolean
  isAuthority?: boolean
  pathLength?: number
  keyUsage?: keyof typeof x509.KeyUsageFlags
  purpose?: 'serverAuth' | 'clientAuth'
  hasUnknownCriticalExtension?: boolean
  omitsAuthorityKeyId?: boolean
}

const dayMs = 86_400_000
const derNull = Uint8Array.of(5, 0).buffer

export function createIssuer(folder: string) {
  let count = 0

  /** Returns the path of a new certificate, whose key is in the same path with `.key` appended. */
  function issue(template: Template, issuer?: string): string {
    const file = path.join(folder, `c${count++}`)
    const { days = 2, name = path.basename(file), digest = 'sha256' } = template
    const own = { name: toName(name), key: keyTypes[template.key ?? 'ec']().privateKey }
    const signer = issuer === undefined ? own : readIssuer(issuer)
    const signatureAlgorithm = signatureAlgorithmOf(signer.key, digest)
    const tbsCertificate = new x509.TBSCertificate({
      version: x509.Version.v3,
      serialNumber: Uint8Array.of(1, count >> 8, count).buffer,
      signature: signatureAlgorithm,
      issuer: signer.name,
      subject: own.name,
      validity: new x509.Validity({
        notBefore: new Date(Date.now() + Math.min(0, days - 1) * dayMs),
        notAfter: new Date(Date.now() + days * dayMs),
      }),
      subjectPublicKeyInfo: AsnConvert.parse(publicKeyOf(own.key), x509.SubjectPublicKeyInfo),
      extensions: createExtensions(template, { key: own.key, issuerKey: signer.key }),
    })
    const hash = signer.key.asymmetricKeyType === 'ed25519' ? null : digest
    const signatureValue = new Uint8Array(sign(hash, toDer(tbsCertificate), signer.key)).buffer
    const der = toDer(new x509.Certificate({ tbsCertificate, signatureAlgorithm, signatureValue }))
    writeFileSync(file, new X509Certificate(der).toString())
    writeFileSync(`${file}.key`, own.key.export({ type: 'pkcs8', format: 'pem' }), { mode: 0o600 })
    return file
  }

  const issueAuthority = (template: Template = {}, issuer?: string): string =>
    issue({ isAuthority: true, ...template }, issuer)

  return { issue, issueAuthority }
}

const toDer = (value: object): Buffer => Buffer.from(AsnConvert.serialize(value))

const publicKeyOf = (key: KeyObject): Buffer =>
  createPublicKey(key).export({ type: 'spki', format: 'der' })

const keyIdOf = (key: KeyObject) =>
  new x509.KeyIdentifier(createHash('sha1').update(publicKeyOf(key)).digest())

function readIssuer(file: string): { name: x509.Name; key: KeyObject } {
  const { raw } = new X509Certificate(readFileSync(file))
  return {
    name: AsnConvert.parse(raw, x509.Certificate).tbsCertificate.subject,
    key: createPrivateKey(readFileSync(`${file}.key`)),
  }
}

/** Without a common name, the subject is an organization. */
function toName(commonName: string): x509.Name {
  const attribute = new x509.AttributeTypeAndValue({
    type: commonName === '' ? '2.5.4.10' : '2.5.4.3',
    value: new x509.AttributeValue({ utf8String: commonName || 'unnamed' }),
  })
  return new x509.Name([new x509.RelativeDistinguishedName([attribute])])
}

const toGeneralName = (text: string) =>
  new x509.GeneralName(
    text.startsWith('IP:') ? { iPAddress: text.slice(3) } : { dNSName: text.slice(4) },
  )

const signatureIds: Record<string, string> = {
  'ec sha1': '1.2.840.10045.4.1',
  'ec sha256': '1.2.840.10045.4.3.2',
  'rsa sha1': '1.2.840.113549.1.1.5',
  'rsa sha256': '1.2.840.113549.1.1.11',
  'ed25519 sha256': '1.3.101.112',
}

const signatureAlgorithmOf = ({ asymmetricKeyType: type }: KeyObject, digest: string) =>
  new x509.AlgorithmIdentifier({
    algorithm: signatureIds[`${type} ${digest}`] ?? '',
    ...(type === 'rsa' && { parameters: derNull }),
  })

function createExtensions(
  { altName, permits, isAuthority, pathLength, keyUsage, purpose, ...template }: Template,
  { key, issuerKey }: { key: KeyObject; issuerKey: KeyObject },
): x509.Extensions {
  const extensions = new x509.Extensions()
  const add = (extnID: string, value: object, { critical = false } = {}) =>
    extensions.push(
      new x509.Extension({ extnID, critical, extnValue: new OctetString(toDer(value)) }),
    )
  add(x509.id_ce_subjectKeyIdentifier, keyIdOf(key))
  if (!template.omitsAuthorityKeyId) {
    const keyIdentifier = keyIdOf(issuerKey)
    add(x509.id_ce_authorityKeyIdentifier, new x509.AuthorityKeyIdentifier({ keyIdentifier }))
  }
  if (isAuthority !== undefined) {
    const limit = pathLength === undefined ? {} : { pathLenConstraint: pathLength }
    const constraints = new x509.BasicConstraints({ cA: isAuthority, ...limit })
    add(x509.id_ce_basicConstraints, constraints, { critical: true })
  }
  if (altName)
    add(x509.id_ce_subjectAltName, new x509.SubjectAlternativeName([toGeneralName(altName)]))
  if (keyUsage) add(x509.id_ce_keyUsage, new x509.KeyUsage(x509.KeyUsageFlags[keyUsage]))
  if (purpose) {
    const id = purpose === 'serverAuth' ? x509.id_kp_serverAuth : x509.id_kp_clientAuth
    add(x509.id_ce_extKeyUsage, new x509.ExtendedKeyUsage([id]))
  }
  if (permits) {
    const subtree = new x509.GeneralSubtree({ base: toGeneralName(permits) })
    const permittedSubtrees = new x509.GeneralSubtrees([subtree])
    const constraints = new x509.NameConstraints({ permittedSubtrees })
    add(x509.id_ce_nameConstraints, constraints, { critical: !template.hasNonCriticalConstraint })
  }
  if (template.hasUnknownCriticalExtension) add('1.2.3.4', new OctetString(), { critical: true })
  return extensions
}
