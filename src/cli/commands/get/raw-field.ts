// This module implements `get --raw --columns value.PATH`, which prints one field without escapes.

import type { KeyValue } from '../../../protocol/etcd/gen/kv.js'
import { type CommandContext, CommandError, goQuote } from '../../command.js'
import { toKeyValueRow } from '../../output/columns/key-value-columns.js'
import { withoutTitle } from '../../output/selection/column-titles.js'
import { fieldText } from '../../output/selection/field-text.js'
import { SelectionError } from '../../output/selection/selection-error.js'
import { loadYamlReader } from '../../output/selection/value-document.js'
import { FieldReader } from '../../output/selection/value-fields.js'
import { decodeValue } from '../../output/text/decode.js'
import { displayText } from '../../output/text/display-text.js'
import { keyColumns } from './rows.js'

export async function printRawField(
  ctx: CommandContext,
  kv: KeyValue,
  { exitCode, defaultValue }: { exitCode: boolean; defaultValue: Buffer | undefined },
): Promise<void> {
  const name = withoutTitle(ctx.globals.columns[0] ?? '')
  const decode = (await ctx.out.loadDecoder())?.decode ?? decodeValue
  const fields = new FieldReader({ decode, readYaml: await loadYamlReader() })
  const field = fields.findColumn(keyColumns({}), name)?.value(toKeyValueRow(kv))
  if (field !== undefined) return ctx.out.write(fieldText(field))
  const refused = fields.describeUnseenFields().find(({ severity }) => severity === 'refused')
  if (refused !== undefined) throw new SelectionError(refused.text)
  const isDocument = fields.hasDocuments
  const plainText = `the value of ${displayText(kv.key)} is not JSON or YAML, so it has no fields`
  let problem = isDocument
    ? fields.describeSuggestion()
    : (fields.describeUnreadable() ?? plainText)
  if (defaultValue !== undefined && isDocument) {
    if (problem !== undefined) ctx.warning(problem)
    return ctx.out.write(defaultValue)
  }
  problem ??= `${goQuote(String(kv.key))} has no field ${name}`
  // With --exit-code, the caller expects that the field may be missing.
  throw new CommandError(exitCode ? '' : problem, { code: 'conditionNotMet' })
}
