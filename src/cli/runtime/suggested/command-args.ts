// This module orders the arguments of a suggested command. The web UI uses it too, so it must not
// depend on Node.

/** Matches an operand that would be read as a flag, or refused as a flag, a file or a wildcard. */
const ambiguousPattern = /^[-@\u00a0\u2010-\u2015\u2212\u3000\uff0d]|\*$/

/** Assembles the arguments of a command. The operands follow `--` if one of them needs that. */
export const commandArgs = (
  command: readonly string[],
  operands: readonly string[] = [],
  flags: readonly string[] = [],
): readonly string[] =>
  operands.some((operand) => ambiguousPattern.test(operand))
    ? [...command, ...flags, '--', ...operands]
    : [...command, ...operands, ...flags]
