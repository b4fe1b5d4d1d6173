// This module declares the flags that say how a file of keys is read, which `import` and `diff`
// share so that both see the same keys in it.
import { listRules } from '../../../data/documents/document.js'
import { inputFormats } from '../../../data/documents/input-format.js'
import { parseChoice } from '../arguments/flag-values.js'

export const inputFormatFlag = [
  '--format <format>',
  'format of the input file, overriding its extension: json, jsonl, yaml, env or properties',
  parseChoice(inputFormats),
] as const

export const parseListRule = parseChoice(listRules)

export const listsFlag = [
  '--lists <rule>',
  'how to store arrays in the file: json (one key) or index (one key per item: LIST/0, LIST/1)',
  parseListRule,
  'json',
] as const

export const forceFlag = [
  '--force',
  'only warn of suspicious input, instead of refusing it',
  false,
] as const
