// This script records how Java reads generated `.properties` files, so that the tests need no JDK.
//
//     npx tsx scripts/record/properties.ts [COUNT [SEED]]
import '../../test/support/s3/aws-isolation.mjs'
import { execFileSync } from 'node:child_process'
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import path from 'node:path'
import fc from 'fast-check'
import { joined, slightlyBroken } from '../../test/support/values/generated-text.js'

/** Reads one file in base64 from each line, and prints its entries as a JSON object, or null. */
const javaProgram = String.raw`
import java.io.*;
import java.util.*;

class Load {
  static String quote(String text) {
    var json = new StringBuilder("\"");
    for (char unit : text.toCharArray()) json.append(String.format("\\" + "u%04x", (int) unit));
    return json + "\"";
  }

  public static void main(String[] args) throws IOException {
    var input = new BufferedReader(new InputStreamReader(System.in));
    for (String line; (line = input.readLine()) != null; ) {
      var properties = new Properties();
      try {
        properties.load(new StringReader(new String(Base64.getDecoder().decode(line), "UTF-8")));
      } catch (IllegalArgumentException error) {
        System.out.println("null");
        continue;
      }
      var json = new StringJoiner(",", "{", "}");
      for (var name : new TreeSet<>(properties.stringPropertyNames()))
        json.add(quote(name) + ":" + quote(properties.getProperty(name)));
      System.out.println(json);
    }
  }
}`

const escapes = ['\\:', '\\=', '\\ ', '\\\\', '\\#', '\\n', '\\t', '\\f', '\\d', '\\u00e9']
const continuations = ['\\\n', '\\\n  ', '\\\r\n\t', '\\\n #', '\\\n\n']
const name = joined(fc.constantFrom('a', 'b', 'c', '.', '/', 'é', '\\ ', '\\:', '\\u0041'), 3)
const value = joined(
  fc.constantFrom(...'xy1 #!=:"\'$é😀', '\\ud83d\\ude00', ...escapes, ...continuations),
  6,
)
const property = fc.tuple(
  fc.constantFrom('', '', ' ', '\t\f'),
  name.map((rest) => `k${rest}`),
  fc.constantFrom('=', ' = ', ':', ': ', ' ', '\t', '==', ' :='),
  value,
)
const line = fc.oneof(
  { weight: 4, arbitrary: property.map((parts) => parts.join('')) },
  { weight: 1, arbitrary: fc.constantFrom('', '  ', '# a=1', ' ! b', '# c\\', '# \\u') },
)
const file = fc
  .tuple(fc.array(line, { minLength: 1, maxLength: 4 }), fc.constantFrom('\n', '\r\n', '\r'))
  .map(([lines, lineEnd]) => lines.join(lineEnd))

const [count = '300', seed = '1'] = process.argv.slice(2)
const broken = slightlyBroken(file, ['\\', '\n', '\r', ' ', '#', '=', '\\u', '\n\\\n'])
const texts = fc.sample(fc.oneof(file, broken), { numRuns: Number(count), seed: Number(seed) })
const folder = mkdtempSync(path.join(tmpdir(), 'properties-'))
try {
  const program = path.join(folder, 'Load.java')
  writeFileSync(program, javaProgram)
  const input = texts.map((text) => `${Buffer.from(text).toString('base64')}\n`).join('')
  const results = `${execFileSync('java', [program], { input, maxBuffer: 2 ** 30 })}`.split('\n')
  const rows = texts.map((text, index) => ({ text, java: JSON.parse(results[index] ?? '') }))
  const fixture = new URL('../../fixtures/properties/java.jsonl', import.meta.url)
  writeFileSync(fixture, rows.map((row) => `${JSON.stringify(row)}\n`).join(''))
} finally {
  rmSync(folder, { recursive: true })
}
