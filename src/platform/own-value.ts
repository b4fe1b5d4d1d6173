// This module looks up names in constant tables, for names that come from user input or files.

/** Returns `table[name]`, except for names that every object inherits, such as `constructor`. */
export const ownValue = <T>(table: Readonly<Record<string, T>>, name: string): T | undefined =>
  Object.hasOwn(table, name) ? table[name] : undefined
