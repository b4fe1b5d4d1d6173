// Tests what `put --set` and `--unset` make of a JSON text.
import { expect, test } from 'vitest'
import { applyFieldChange } from '../../../../src/cli/commands/put/apply-field-change.js'
import { parseFieldChange } from '../../../../src/cli/commands/put/field-change.js'

/** An argument with `=` is that of --set, and any other is that of --unset. */
function apply(json: string, text: string, mistakes?: string[]): string {
  const change = parseFieldChange({ name: text.includes('=') ? 'set' : 'unset', text })
  return applyFieldChange(json, change, (it) => (mistakes ?? expect.unreachable(it)).push(it))
}

test.each([
  ['{"zip":"9"}', 'zip=01234', '{"zip":"01234"}'],
  ['{"version":"1"}', 'version=1.10', '{"version":"1.10"}'],
  ['{"s":""}', 's=true', '{"s":"true"}'],
  ['{"s":""}', 's= "q" \\n\n日本 ', '{"s":" \\"q\\" \\\\n\\n日本 "}'],
  ['{"s":""}', 's=@ann', '{"s":"@ann"}'],
  ['{"n":1}', 'n=-1.50e3', '{"n":-1.50e3}'],
  ['{"n":1}', 'n=18446744073709551615', '{"n":18446744073709551615}'],
  ['{"on":true}', 'on=false', '{"on":false}'],
  ['{"s":""}', 's=a=1,b:=2,s=3', '{"s":"a=1,b:=2,s=3"}'],
  ['{"s":"","b":1}', 's=a,b', '{"s":"a,b","b":1}'],
  ['{"s":"","b":1}', 's:="a,b=2"', '{"s":"a,b=2","b":1}'],
  ['{"s":"x"}', 's:=""', '{"s":""}'],
  ['{"a":null}', 'a:= {"b": [1.0]}\n', '{"a":{"b": [1.0]}}'],
  ['{"owner":1}', 'owners:=2', '{"owner":1,"owners":2}'],
  ['{"a":1,"a":2,"b":1}', 'b=2', '{"a":1,"a":2,"b":2}'],
])('%j with %j keeps the type or sets JSON', (before, text, after) => {
  expect(apply(before, text)).toBe(after)
})

test.each([
  ['{"a":1}', 'a=2', '{"a":2}'],
  ['{"a":1}', '.a=2', '{"a":2}'],
  ['{"a":1}', 'value.a=2', '{"a":2}'],
  ['{"value":1}', 'value=2', '{"value":2}'],
  ['{"value":{"a":1},"a":1}', '.value.a=2', '{"value":{"a":2},"a":1}'],
  ['{"value":{"a":1},"a":1}', '.a=2', '{"value":{"a":1},"a":2}'],
  ['{"a.b":1,"a":{"b":1}}', 'a\\.b=2', '{"a.b":2,"a":{"b":1}}'],
  ['{"x:y":1}', 'x:y=2', '{"x:y":2}'],
  ['{"a,b":1,"a":1}', 'a,b', '{"a":1}'],
  ['{"-a":1}', '.-a=2', '{"-a":2}'],
  ['{"\\u00e9":1}', 'é=2', '{"\\u00e9":2}'],
  ['{"t":[1,1]}', 't.1=2', '{"t":[1,2]}'],
  ['{"t":[1,1]}', 't[1]=2', '{"t":[1,2]}'],
  ['{"t":[{"a":1}]}', 't[0].a', '{"t":[{}]}'],
  ['{"t":[{"a":1}]}', 't[0].b:=2', '{"t":[{"a":1,"b":2}]}'],
  ['{"t":[[1]]}', 't[0][]:=2', '{"t":[[1,2]]}'],
  ['{"t":[1]}', 't\\[]:=2', '{"t":[1],"t[]":2}'],
  ['{"\\"":{}}', '".a:=2', '{"\\"":{"a":2}}'],
  ['{"t":{}}', 't.0:=2', '{"t":{"0":2}}'],
  ['{}', 't[]:=2', '{"t":[2]}'],
  ['[1]', '[0]=2', '[2]'],
  ['[1]', '.[0]=2', '[2]'],
  ['[1]', 'value[0]=2', '[2]'],
  ['[1]', '[]:=2', '[1,2]'],
  ['[1]', '.[]:=2', '[1,2]'],
  ['[1]', 'value[]:=2', '[1,2]'],
])('in %j, the path of %j names its field', (before, text, after) => {
  expect(apply(before, text)).toBe(after)
})

test.each([
  ['{"a": 1}', 'c:=3', '{"a": 1, "c": 3}'],
  ['{ "a" : 1 }', 'c:=3', '{ "a" : 1, "c" : 3 }'],
  ['{"a": 1,"b": 2}', 'c:=3', '{"a": 1,"b": 2,"c": 3}'],
  ['{\r\n\t"a": 1\r\n}\r\n', 'c:=3', '{\r\n\t"a": 1,\r\n\t"c": 3\r\n}\r\n'],
  ['{"a": {}}', 'a.c:=3', '{"a": {"c": 3}}'],
  ['{\n}', 'c:=3', '{\n  "c":3\n}'],
  ['{"t": [1]}', 't[]:=2', '{"t": [1, 2]}'],
  ['{"t":[]}', 't[]:=2', '{"t":[2]}'],
  ['{"t":[\n  1\n]}', 't[]:=2', '{"t":[\n  1,\n  2\n]}'],
  ['{\n  "a": 1,\n  "b": 2\n}', 'a', '{\n  "b": 2\n}'],
  ['{\n  "a": 1,\n  "b": 2\n}', 'b', '{\n  "a": 1\n}'],
  ['{\n  "a": 1\n}', 'a', '{\n}'],
  ['{"a":1, "b":2,\n "c":3}', 'b', '{"a":1,\n "c":3}'],
  ['{"a":1,\n "b":2, "c":3}', 'b', '{"a":1,\n "c":3}'],
])('%j with %j keeps its layout', (before, text, after) => {
  expect(apply(before, text)).toBe(after)
})

const flag = `{"rollout":5,"on":true,"owner":"hunter2","none":null,"tags":["a"],
  "db":{"host":"h","port":1},"log.level":"x","json":"{}","twice":{"a":1},"tw\\u0069ce":{}}`

test.each([
  ['rollout=hunter2', 'is a number, but the text is not; --set rollout:=JSON sets any JSON'],
  ...['true', '05', '+5', '5.', ' 5', '0x5', 'NaN', '"5"', 'null'].map((it) => [
    `rollout=${it}`,
    'is a number, but',
  ]),
  ...['1', 'yes', 'True', 'null'].map((it) => [`on=${it}`, 'is a boolean, but']),
  ['none=hunter2', 'is null; --set none:=JSON'],
  ['none=null', 'is null; --set none:=JSON'],
  ['tags=["hunter2"]', 'is a list; --set tags:=JSON'],
  ['db={}', 'is an object; --set db:=JSON'],
  ['note=hunter2', 'no field "note"; to add the field, use --set note:=JSON'],
  ['rolout=hunter2', 'but there is "rollout"; to add the field, use --set rolout:=JSON'],
  ['db.Host=hunter2', 'but there is "host"'],
  ['log.level=hunter2', 'but there is "log.level" (\\. is a dot in a name)'],
  ['DB.user:="hunter2"', 'but there is "db"; := adds only the last name'],
  ['owner.name:="hunter2"', 'its parent is a string; := replaces'],
  ['tags[1]:="hunter2"', 'an index must exist, and []:= appends'],
  ['db[0]:="hunter2"', 'an index must exist, and this is an object'],
  ['[2][]:="hunter2"', 'an index must exist, and this is an object'],
  ['on,owner', 'no field "on,owner", but there is "on"'],
  ['json.password', 'does not enter a string that holds JSON'],
  ['tags.name=hunter2', 'an index must exist'],
  ['db[]:="hunter2"', 'but this is an object; := replaces'],
  ['tags[-1]:="hunter2"', 'an index counts from the first item'],
  ['db.*:="hunter2"', 'no wildcards'],
  ['db["user"]:="hunter2"', 'quotes'],
  ['owner=hunter2,rollout=1', `its own --set, or store the text with --set 'owner:="TEXT"'`],
  ['owner=hunter2,x=1, on:=true', 'its own --set'],
  ['rollout=1,db.host=hunter2', 'its own --set'],
  ['db.host=hunter2,port=2', 'its own --set'],
  ['twice:=1', 'the field "twice" occurs twice'],
  ['twice.a=2', 'the field "twice" occurs twice'],
  ['twice', 'the field "twice" occurs twice'],
  ['tags[0]', 'an item of a list cannot be removed; --set with := replaces the list'],
  ['tags[1]', 'an index must exist'],
  ['tags[]', 'no wildcards'],
  ['db.*', 'no wildcards'],
  ['onwer', 'no field "onwer", but there is "owner"'],
  ['Db.host', 'but there is "db"'],
  ['log.level', 'but there is "log.level"'],
])('%j is refused, and no text is repeated', (text, message) => {
  expect(() => apply(flag, text)).toThrow(message)
  expect(() => apply(flag, text)).not.toThrow('hunter2')
})

test.for(['value.a=2', 'value.a:=2', 'value.a'])('%s is ambiguous beside a field value', (text) => {
  expect(() => apply('{"value":1,"a":1}', text)).toThrow('write .value.a or .a')
})

test('every spelling of the prefix value is ambiguous beside such a field', () => {
  expect(() => apply('{"Value":{}}', 'Value.a:=2')).toThrow('write .Value.a or .a')
  expect(() => apply('{"value":[]}', 'value[]:=2')).toThrow("write '.value[]' or '[]'")
})

test.for(['expires', 'db.user', 'cache.size', 'owner.name'])('--unset %s only warns', (text) => {
  const mistakes: string[] = []
  expect(apply(flag, text, mistakes)).toBe(flag)
  expect(mistakes).toEqual([`--unset "${text}": there is no such field`])
})
