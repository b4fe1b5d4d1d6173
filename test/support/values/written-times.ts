// This table has one moment as programs write it, for the tests of comparing and sorting.

/** The moment of every row. */
export const writtenTimeMs = Date.UTC(2026, 0, 31, 12)

/**
 * `rfc3339` is a time in every column, `variant` only in a stored value, and `text` nowhere. A
 * `remark` is a variant that the right side of a comparison cannot have.
 */
export const writtenTimes: readonly (readonly [
  writer: string,
  text: string,
  reading: 'rfc3339' | 'variant' | 'remark' | 'text',
])[] = [
  ['Go, RFC3339Nano', '2026-01-31T13:00:00+01:00', 'rfc3339'],
  ['Go, String()', '2026-01-31 12:00:00 +0000 UTC', 'variant'],
  ['Go, String() of time.Now()', '2026-01-31 13:00:00 +0100 CET m=+0.000012345', 'remark'],
  ['Go, in a fixed zone', '2026-01-31 20:00:00 +0800 UTC+8', 'variant'],
  ['Go, in a named zone', '2026-01-31 20:00:00 +0800 Asia/Shanghai', 'variant'],
  ['Go, in a zone without a name', '2026-01-31 15:30:00 +0330 +0330', 'variant'],
  ['Go, DateTime', '2026-01-31 12:00:00', 'text'],
  ['Go, RFC1123', 'Sat, 31 Jan 2026 12:00:00 UTC', 'text'],
  ['Java, Instant', '2026-01-31T12:00:00Z', 'rfc3339'],
  ['Java, OffsetDateTime', '2026-01-31T12:00Z', 'variant'],
  ['Java, OffsetDateTime in India', '2026-01-31T17:30+05:30', 'variant'],
  ['Java, ZonedDateTime', '2026-01-31T07:00-05:00[America/New_York]', 'variant'],
  ['Java, ZonedDateTime in UTC', '2026-01-31T12:00Z[UTC]', 'variant'],
  ['Java, SimpleDateFormat with Z', '2026-01-31T12:00:00.000+0000', 'variant'],
  ['Java, LocalDateTime', '2026-01-31T12:00', 'text'],
  ['Python, isoformat()', '2026-01-31T12:00:00+00:00', 'rfc3339'],
  ['Python, str()', '2026-01-31 12:00:00+00:00', 'rfc3339'],
  ['Python, without a zone', '2026-01-31T12:00:00.000000', 'text'],
  ['PostgreSQL, timestamptz', '2026-01-31 04:00:00-08', 'variant'],
  ['PostgreSQL, timestamptz in India', '2026-01-31 17:30:00+05:30', 'rfc3339'],
  ['Python, with seconds in the offset', '2026-01-31 12:09:21+00:09:21', 'text'],
  ['JavaScript, toISOString()', '2026-01-31T12:00:00.000Z', 'rfc3339'],
  ['JavaScript, toString()', 'Sat Jan 31 2026 12:00:00 GMT+0000 (UTC)', 'text'],
  ['date +%FT%T%z', '2026-01-31T13:00:00+0100', 'variant'],
  ['date -Iminutes', '2026-01-31T12:00+00:00', 'variant'],
  ["date '+%F %T %z'", '2026-01-31 08:30:00 -0330', 'variant'],
  ["date '+%F %T %Z'", '2026-01-31 12:00:00 UTC', 'text'],
  ["date '+%F %R%z'", '2026-01-31 12:00+0000', 'text'],
  ['date -Ins', '2026-01-31T12:00:00,000000000+00:00', 'variant'],
  ['a log line', '2026-01-31T12:00:00Z ERROR: disk full', 'remark'],
  ['a remark', '2026-01-31 12:00:00 +0000 keep', 'remark'],
  ['a tag', '2026-01-31T12:00:00Z[hold]', 'remark'],
  ['an offset that is cut', '2026-01-31T12:00:00+000', 'text'],
  ['date', 'Sat Jan 31 12:00:00 UTC 2026', 'text'],
]
