// A TLS setting is the path of a PEM file, or the text of that file. This module tells them apart.

export const isPemText = (setting: string): boolean => setting.includes('-----BEGIN ')
