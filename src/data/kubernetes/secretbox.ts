// This module decrypts NaCl's secretbox (XSalsa20 and Poly1305), which node:crypto lacks.
import { xsalsa20poly1305 } from '@noble/ciphers/salsa.js'

const nonceBytes = 24

/** Decrypts `nonce || tag || ciphertext`. Returns undefined for a wrong key or damaged data. */
export function openSecretbox(box: Buffer, key: Buffer): Buffer | undefined {
  try {
    const cipher = xsalsa20poly1305(key, box.subarray(0, nonceBytes))
    return Buffer.from(cipher.decrypt(box.subarray(nonceBytes)))
  } catch {
    // The library throws plain errors for a truncated box and for a tag that does not match.
    return undefined
  }
}
