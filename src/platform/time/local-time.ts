// This module converts times to the local time zone. Local times never come from the methods of
// `Date`, because both runtimes silently misread many values of TZ: see time-zone.ts.

export interface TimeZone {
  /** Returns how far local time is ahead of UTC at `time`. */
  offsetMsAt(time: number): number
  /** The value of TZ if it names no zone. The offset is then 0, as in the C library. */
  readonly invalidName?: string
}

/** A browser and the program that imports the client library keep the zone of their runtime. */
export const runtimeZone: TimeZone = {
  offsetMsAt: (time) => -new Date(time).getTimezoneOffset() * 60_000,
}

let loadZone = (): TimeZone => runtimeZone
let zone: TimeZone | undefined

/** Sets the zone of the process. `load` is called at the first use of a local time. */
export function setLocalZone(load: () => TimeZone): void {
  loadZone = load
  zone = undefined
}

export function localZone(): TimeZone {
  zone ??= loadZone()
  return zone
}

export const localOffsetMs = (time: number): number => localZone().offsetMsAt(time)

/** Returns the local date and time, without a zone: `2026-12-23T14:05:01.000`. */
export const localIsoTime = (time: number): string =>
  new Date(time + localOffsetMs(time)).toISOString().slice(0, -1)
