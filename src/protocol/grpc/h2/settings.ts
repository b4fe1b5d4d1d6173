// This module parses and encodes the payload of a SETTINGS frame (RFC 9113 §6.5). Each entry has a
// 2-byte identifier and a 4-byte value.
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

/**
 * The limit on entries in one SETTINGS frame. HTTP/2 defines seven settings and extensions add a
 * few, so no legitimate peer reaches it.
 */
const maxEntries = 32

/** The settings that the peer has announced. */
export interface PeerSettings {
  readonly headerTableBytes: number
  /**
   * The smallest table size among the previous value and those in the last frame. The peer's table
   * was evicted down to this size.
   */
  readonly minHeaderTableBytes: number
  readonly streamWindowBytes: number
  /** The number of streams that we may have open at the same time. */
  readonly maxConcurrentStreams: number
  /** Whether the peer has set SETTINGS_ENABLE_PUSH to 1, which a server must not do. */
  readonly isPushEnabled: boolean
}

/** The largest value of a setting, which stands for no limit. */
export const unlimited = 2 ** 32 - 1

export const defaultPeerSettings: PeerSettings = {
  headerTableBytes: 4096,
  minHeaderTableBytes: 4096,
  streamWindowBytes: defaultWindowBytes,
  maxConcurrentStreams: unlimited,
  isPushEnabled: false,
}

/**
 * Returns the settings that result from applying a SETTINGS payload to `previous`. Later entries
 * override earlier ones.
 */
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
        break // The value is only validated, because we never send larger frames.
      // Unknown settings are ignored, as is the header list limit, which our headers stay far
      // below.
      default:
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

/** The settings that this endpoint announces. */
export interface LocalSettings {
  /**
   * The number of streams that the peer may have open at the same time. The value `unlimited` is
   * not announced.
   */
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
