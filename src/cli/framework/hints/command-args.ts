// This module orders the arguments of a suggested command. The web UI uses it too, so it must not
// depend on Node.

/**
 * Assembles the arguments of a command. If an operand starts with a dash, the operands follow `--`
 * so that they are not parsed as flags.
 */
export const commandArgs = (
  command: readonly string[],
  operands: readonly string[] = [],
  flags: readonly string[] = [],
): readonly string[] =>
  operands.some((operand) => operand.startsWith('-'))
    ? [...command, ...flags, '--', ...operands]
    : [...command, ...operands, ...flags]
