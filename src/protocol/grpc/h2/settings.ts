// settings.ts: the payload of SETTINGS (RFC 9113 §6.5): entries of an id (2 bytes) and a value (4).
import {
  defaultWindowBytes,
  floodError,
  flowControlError,
  frameSizeError,
  maxFramePayloadBytes,
  maxUint31,
  protocolError,
} from './frames.js'

const settingId = {
  headerTableSize: 1,
  enablePush: 2,
  maxConcurrentStreams: 3,
  initialWindowSize: 4,
  maxFrameSize: 5,
  maxHeaderListSize: 6,
} as const

const entryBytes = 6

/** HTTP/2 has seven settings, extensions a few more; nobody has a reason to send hundreds. */
const maxEntries = 32

/** What a peer wants of us. */
export interface PeerSettings {
  readonly headerTableBytes: number
  /** The smallest of the frame's sizes, and of the one before it: the table was cut to that. */
  readonly minHeaderTableBytes: number
  readonly streamWindowBytes: number
  /** Of those that we open, at once. */
  readonly maxConcurrentStreams: number
  /** It takes part in pushing, or would; a server may not. */
  readonly isPushEnabled: boolean
}

export const unlimited = 2 ** 32 - 1

export const defaultPeerSettings: PeerSettings = {
  headerTableBytes: 4096,
  minHeaderTableBytes: 4096,
  streamWindowBytes: defaultWindowBytes,
  maxConcurrentStreams: unlimited,
  isPushEnabled: false,
}

/** The settings as they are after a frame; a later entry overrules an earlier one. */
export function applySettings(
  previous: PeerSettings,
  bytes: Buffer,
  start: number,
  end: number,
): PeerSettings {
  const size = end - start
  if (size % entryBytes !== 0) throw frameSizeError('SETTINGS', size)
  if (size > maxEntries * entryBytes) throw floodError('settings')
  let { headerTableBytes, streamWindowBytes, maxConcurrentStreams, isPushEnabled } = previous
  let minHeaderTableBytes = headerTableBytes
  for (let offset = start; offset < end; offset += entryBytes) {
    const value = bytes.readUInt32BE(offset + 2)
    switch (bytes.readUInt16BE(offset)) {
      case settingId.headerTableSize:
        headerTableBytes = value
        minHeaderTableBytes = Math.min(minHeaderTableBytes, value)
        break
      case settingId.enablePush:
        if (value > 1) throw protocolError(`ENABLE_PUSH ${value}`)
        isPushEnabled = value === 1
        break
      case settingId.maxConcurrentStreams:
        maxConcurrentStreams = value
        break
      case settingId.initialWindowSize:
        if (value > maxUint31) throw flowControlError('new streams')
        streamWindowBytes = value
        break
      case settingId.maxFrameSize:
        if (value < maxFramePayloadBytes || value > 2 ** 24 - 1) {
          throw protocolError(`MAX_FRAME_SIZE ${value}`)
        }
        break // larger frames than all take are of no use here
      default: // unknown, or a list of headers that is far longer than ours: to be ignored
    }
  }
  return {
    headerTableBytes,
    minHeaderTableBytes,
    streamWindowBytes,
    maxConcurrentStreams,
    isPushEnabled,
  }
}

export interface LocalSettings {
  /** Of those that the peer opens, at once. `unlimited` is not said. */
  readonly maxConcurrentStreams: number
  readonly streamWindowBytes: number
  readonly maxHeaderListBytes: number
}

export function encodeSettings(settings: LocalSettings, side: 'client' | 'server'): Buffer {
  const entries: (readonly [id: number, value: number])[] = [
    [settingId.initialWindowSize, settings.streamWindowBytes],
    [settingId.maxHeaderListSize, settings.maxHeaderListBytes],
  ]
  if (side === 'client') entries.push([settingId.enablePush, 0])
  if (settings.maxConcurrentStreams < unlimited)
    entries.push([settingId.maxConcurrentStreams, settings.maxConcurrentStreams])
  const payload = Buffer.alloc(entries.length * entryBytes)
  let offset = 0
  for (const [id, value] of entries) {
    payload.writeUInt16BE(id, offset)
    payload.writeUInt32BE(value, offset + 2)
    offset += entryBytes
  }
  return payload
}
