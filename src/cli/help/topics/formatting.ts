// This module holds the text of `tsctl help formatting`. A test runs each line that begins with `$`
// and compares the output. `npm run manual` copies `formatDescriptions` into the reference.
import type { FormatName } from '../../output/format-traits.js'
import { formatDefinitions, lineColumnsMax, withoutLinks } from '../layout.js'

/** The output of each format, in Markdown. The links are relative to output-formats.md. */
export const formatDescriptions: Readonly<Record<FormatName, string>> = {
  simple: 'plain text, which is the default',
  table: 'a table with borders',
  markdown: 'the same table in [Markdown](#markdown)',
  csv: '[comma-separated values](#csv), for a spreadsheet',
  jsonl: 'one JSON object per line',
  yaml: 'the same objects as one YAML list',
  json: "JSON; in etcdctl's commands, etcd's response with bytes in base64",
  fields: "etcd's response, with one field per line",
  protobuf: "etcd's response in its binary encoding",
}

const formatList = formatDefinitions(
  Object.entries(formatDescriptions).map(([name, text]) => ({
    term: `  ${name}`,
    description: withoutLinks(text),
  })),
  lineColumnsMax,
)

export const formattingHelp = `\
Commands such as get, find, status and member list print rows of fields.
"tsctl COMMAND --help" lists the report flags and the fields of a command.

The examples on this page read three keys:

  $ tsctl put /demo/cart '{"replicas": 3, "owner": "ann"}'
  OK
  $ tsctl put /demo/mail '{"replicas": 1, "owner": "bob"}'
  OK
  $ tsctl put /demo/web '{"replicas": 12, "owner": "ann"}'
  OK

This report is a table of two columns, sorted by a field of the values:

  $ tsctl get /demo/ --prefix -w table --columns key,value.replicas \\
      --sort-by value.replicas
  +------------+----------------+
  |    KEY     | value.replicas |
  +------------+----------------+
  | /demo/mail | 1              |
  | /demo/cart | 3              |
  | /demo/web  | 12             |
  +------------+----------------+

Formats

-w FORMAT, or --write-out FORMAT, selects one of these formats:

${formatList}
fields and protobuf do not work with --columns, --where or sorting by a field.
For a list, json with --columns or --count-by is one array of jsonl's objects.
There are no templates or jq expressions; pass -w jsonl to jq for those.

Columns

--columns selects the fields to print, and their order. value.PATH is a field
inside a JSON or YAML value, such as value.owner or value.ports.0, and 'value.*'
is all of them. As in jq, you can also write .owner and '.ports[0]'. key.1 is
the first segment of the key, and key.-1 the last. The simple format separates
the fields with tabs, and prints no header.

  $ tsctl get /demo/web --columns key,version,value.owner -w jsonl
  {"key":"/demo/web","version":1,"value.owner":"ann"}

Titles

TITLE:FIELD gives a column a title. Other flags still take the field.

  $ tsctl get /demo/web --columns 'Service:name,Run by:value.owner' -w table
  +---------+--------+
  | Service | Run by |
  +---------+--------+
  | web     | ann    |
  +---------+--------+

Conditions

--where FIELD=TEXT keeps the rows whose field equals the text, and != keeps the
others. If you repeat --where, a row must meet every condition.

  $ tsctl get /demo/ --prefix --columns key \\
      --where value.owner=ann --where 'value.replicas<10'
  /demo/cart

<, <=, > and >= compare values of one kind. Quote these four, because a shell
takes them for redirections. FIELD= selects the rows that lack a field.

  'value.took>90s'          a duration, such as 1.5ms, 1h30m or 2d
  'value.memory>=512Mi'     a size, such as 10k, 10MB or 4GiB
  'value.due<2026-01-31'    a date, or a time such as 2026-01-31T12:00Z
  'value.started<now-24h'   a time that is older than a day
  value.owner=              a missing, null or empty field

The operator "in" takes a list, and "matches" takes a regular expression. Their
opposites are "notin" and "not matches".

  $ tsctl get /demo/ --prefix --columns key \\
      --where 'value.owner in (ann, eve)' --where 'key matches web$'
  /demo/web

If a row cannot be judged, as n/a cannot beside a number, the exit code is 4.
--allow-unjudged only warns. After =, a text such as a,b or run* is refused if
the rows show that a list or a pattern was meant. --literal accepts it.

Sorting

--sort-by FIELD orders the rows by any field, whether it is printed or not.
Commas separate several fields, as in --sort-by value.owner,value.replicas.
--order descend puts the largest first, and --limit N keeps the first N rows.

  $ tsctl get /demo/ --prefix -w csv --columns name,value.replicas \\
      --sort-by value.replicas --order descend --limit 2
  name,value.replicas
  "web",12
  "cart",3

Counts

--count-only prints the number of rows, and --count-by FIELD their number for
each value of a field.

  $ tsctl get /demo/ --prefix --where value.owner=ann --count-only
  2

Checks

--require CONDITION gives exit code 7 unless there are rows and all of them meet
it, and prints those that do not. --exit-code gives 7 if there is no row, and
--expect-count N does so unless there are exactly N.

  $ tsctl get /demo/ --prefix --require 'value.replicas>=1'

docs/reference/output-formats.md has the details.
`
