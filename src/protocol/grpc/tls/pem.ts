// pem.ts: reads PEM files as people have them, for clients and servers alike. OpenSSL finds no
// block behind a byte-order mark, in UTF-16 (what `>` writes in PowerShell), in a line that is
// indented or too long, or where `cat` joined two files without a line end between them:
//
//     -----END CERTIFICATE----------BEGIN CERTIFICATE-----
//
// So every block is written anew, and whatever stands around the blocks is left out.
import { X509Certificate } from 'node:crypto'

/** A label, and a body in which no other block begins. */
const blockPattern = /-----BEGIN ([^-\n]+)-----((?:(?!-----)[\s\S])*)-----END \1-----/g

/** The blocks of a file, such as certificates and keys; empty when there are none. */
export function normalizePem(file: Uint8Array): string {
  // PEM is ASCII: in UTF-16 it is the same text with a NUL byte beside each letter.
  const ascii = Buffer.from(file).toString('latin1').replaceAll('\0', '')
  const text = ascii.replace(/\r\n?/g, '\n')
  return [...text.matchAll(blockPattern)]
    .map(([, label = '', body = '']) => formatPemBlock(label, body))
    .join('')
}

/** A block of its own; blanks and line ends in the body do not matter. */
export function formatPemBlock(label: string, body: string): string {
  // Keys that are encrypted in the old way say so in a header, which a blank line ends.
  const [, header = '', content = body] = /^\s*(\S+:[\s\S]*?\n)\s*\n([\s\S]*)$/.exec(body) ?? []
  const lines = content.replace(/\s/g, '').match(/.{1,64}/g) ?? []
  const trimmedHeader = header.replace(/\s*\n\s*/g, '\n')
  const headerSection = trimmedHeader === '' ? '' : `${trimmedHeader}\n`
  return `-----BEGIN ${label}-----\n${headerSection}${lines.join('\n')}\n-----END ${label}-----\n`
}

/** The certificates of a PEM text. @throws Error of OpenSSL when one of them is malformed */
export function parseCertificates(text: string): X509Certificate[] {
  return pemBlocks(text, 'CERTIFICATE').map((certificate) => new X509Certificate(certificate))
}

/** Those of one kind, each a PEM text of its own, so that they can be joined again. */
export function pemBlocks(text: string, kind: string): string[] {
  const blocks = [...text.matchAll(blockPattern)].filter(([, label]) => label === kind)
  return blocks.map(([blockText]) => `${blockText}\n`)
}
