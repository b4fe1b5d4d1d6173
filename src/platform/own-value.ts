// This module looks up text from users or files in constant tables.

/** Returns `table[name]`, except for names that every object inherits, such as `constructor`. */
export const ownValue = <T>(table: Readonly<Record<string, T>>, name: string): T | undefined =>
  Object.hasOwn(table, name) ? table[name] : undefined
