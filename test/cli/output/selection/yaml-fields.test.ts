// Tests which texts are read as YAML, and the fields that they have.
import { withStoredValues } from './stored-values.js'

const numbered = (folder: string, values: readonly string[]) =>
  Object.fromEntries(values.map((value, index) => [`${folder}/${index}`, value]))

const layouts = [
  'n: 1',
  '---\n# web\nn: 1\n',
  '  name: a\n  n: 1\n',
  '"n": 1\n',
  "'n':\n  1\n",
  'base: &b\n  n: 1\n<<: *b\n',
  'name: a\r\nn: 1\r\n',
  '\ufeffn: 1\n',
]
const aliases = Array.from(
  { length: 9 },
  (_, n) => `a${n + 1}: &a${n + 1} [${`*a${n},`.repeat(9)}]`,
)
const broken = [
  'n: 5\n---\nn: 1\n',
  'n: {{ .Values.count }}',
  'n: 1\n  ports: [80\n',
  'n: 1\nn: 2\n',
  '- "n": [',
  `n: 1\na0: &a0 ${'x'.repeat(100_000)}\n${aliases.join('\n')}`,
]

const { check } = withStoredValues({
  ...numbered('/layouts', layouts),
  ...numbered('/broken', broken),
  ...numbered('/plain', ['n:1', 'the n: 1', 'http://n', '|\n n: 1']),
  '/json': '{\n  "n": 1,\n}',
  '/list': '- name: a\n- name: b\n',
  '/api': 'replicas: 1\non: True\nload: 0.5\ntag: 1.10\nland: no\nowner: ~\nports:\n- 80\n- 443\n',
})

check([
  [`find /layouts --where 'value.n<3' --count-only`, `0 | ${layouts.length}`],
  [
    'get /api --columns value.* -w jsonl',
    '0 | {"value.replicas":1,"value.on":true,"value.load":0.5,"value.tag":1.10,' +
      '"value.land":"no","value.owner":null,"value.ports":[80,443]}',
  ],
  ['find /api --where value.ports=443 --where value.owner=', '0 | /api'],
  ['find /list --require .[1].name=b', '0'],
  ['find /layouts --count-by N:.n', `0 | 1\t${layouts.length}`],
  ['find / --sort-by key.9,.load --literal --allow-unjudged --limit 1', /^0 \| \/api/],
  ['wait /api --where value.replicas=1', '0'],
  ['del /api --where value.replicas=1 --dry-run', '0 | /api'],
  [`find /api --where 'value.replica<3' --expect-count 0`, /^4 .*but one has "replicas"/],
  [`find /broken --where 'value.n<3'`, /^4 \| Error: 6 rows cannot be judged: .*valid YAML/],
  ['find /broken/0 --columns value.n', /^0 \| \/broken\/0 is not a single valid YAML document/],
  ['find /broken/4 --where .[0].n=1 --expect-count 0', /^4 .*valid YAML/],
  ['find /broken/0 --columns value.*', /^0 \| \/broken\/0 is not a single valid YAML document/],
  ['find /broken/2 --where value.other=', /^0 \| \/broken\/2 \| no value is an object or an/],
  ['find /plain --where value.n=1', /^0 \| no value is an object or an array/],
  // As YAML, this text would have the field.
  ['find /json --where value.n=1', /^4 .*is not valid JSON/],
  ['get /api --raw --columns value.tag', '0 | 1.10'],
  ['get /api --default 30 --columns value.timeout', '0 | 30'],
  ['get /broken/0 --default 30 --columns value.n', /^7 .*is not a single valid YAML document/],
  ['get /plain/0 --default 30 --columns value.n', /^7 .*is not JSON or YAML/],
  ['get /layouts/0 --decode --columns value,.n -w jsonl', '0 | {"value":"n: 1","value.n":1}'],
])
