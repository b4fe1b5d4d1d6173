// This module lets tests write keys and values as text, with one character for each byte.
export const bytes = (text: string): Buffer => Buffer.from(text, 'latin1')
