// A TLS setting is the path of a PEM file, or the text of that file. This module tells them apart.

/** The text in base64, as CI systems store it, counts too. It is invalid, but as secret. */
export const isPemText = (setting: string): boolean =>
  setting.includes('-----BEGIN ') || setting.startsWith('LS0tLS1CRUdJTi')
