/**
 * Verifies the checksums in LevelDB's files (its doc/log_format.md and doc/table_format.md). LevelDB does not verify
 * tables when it reads them. From logs it drops what is invalid, and cannot tell damage from a write torn by a power cut.
 */
const BLOCK_BYTES = 32_768
/** A CRC-32C, a length of two bytes, and a type. */
const HEADER_BYTES = 7
const LAST_TYPE = 4
/** The types up to this one begin a write, and the others continue it. */
const FIRST_TYPE = 2
const TRAILER_BYTES = 5
const FOOTER_BYTES = 48
const TABLE_MAGIC = '57fb808b247547db'

const CRC_TABLE = Int32Array.from({ length: 256 }, (_, byte) => {
  let crc = byte
  for (let bit = 0; bit < 8; bit++) crc = crc & 1 ? (crc >>> 1) ^ 0x82f63b78 : crc >>> 1
  return crc
})

/** Whether a log has an invalid record that was once complete. */
export function isDamagedLog(log: Buffer): boolean {
  let hasInvalidRecord = false
  for (let at = 0; at + HEADER_BYTES <= log.length; ) {
    const blockEnd = Math.min(log.length, at - (at % BLOCK_BYTES) + BLOCK_BYTES)
    const end = at + HEADER_BYTES + log.readUInt16LE(at + 4)
    if (blockEnd - at < HEADER_BYTES) at = blockEnd
    else if (end <= blockEnd && isRecord(log, at, end)) {
      if (hasInvalidRecord && (log[at + 6] as number) <= FIRST_TYPE) return true
      at = end
    } else {
      // Only the length of the last record is wrong.
      if (!hasInvalidRecord && isRecord(log, at, blockEnd)) return true
      hasInvalidRecord = true
      at++
    }
  }
  return false
}

/** A table is a row of blocks, each followed by its checksum. One without a footer was never finished, and is not used. */
export function isDamagedTable(table: Buffer): boolean {
  if (table.subarray(-8).toString('hex') !== TABLE_MAGIC) return false
  const footerAt = table.length - FOOTER_BYTES
  // The footer has no checksum. It gives the offset and size of the last two blocks.
  const [metaAt = 0, metaBytes = 0, indexAt = 0, indexBytes = 0] = varints(table.subarray(footerAt))
  const isFooterRight =
    metaAt + metaBytes + TRAILER_BYTES === indexAt && indexAt + indexBytes + TRAILER_BYTES === footerAt
  return !isFooterRight || !hasValidBlocks(table, footerAt)
}

/**
 * Only the index, which may be compressed, says where blocks end. So a block is taken to end where its checksum fits.
 * Bytes of a value can fit by chance, and then nothing after them does: the scan returns there, and reads on.
 */
function hasValidBlocks(table: Buffer, footerAt: number): boolean {
  let lastFit: { at: number; crc: number } | undefined
  let crc = -1
  for (let at = 0; ; ) {
    if (at >= footerAt) {
      if (lastFit === undefined) return false
      at = lastFit.at
      crc = lastFit.crc
      lastFit = undefined
    }
    const byte = table[at++] as number
    crc = withByte(crc, byte)
    // A block ends with its kind of compression, 0 or 1.
    if (byte > 1 || table.readUInt32LE(at) !== asStored(crc)) continue
    lastFit = { at, crc }
    at += 4
    if (at === footerAt) return true
    crc = -1
  }
}

function* varints(bytes: Buffer): Generator<number> {
  let digits: number[] = []
  for (const byte of bytes) {
    digits.push(byte & 0x7f)
    if (byte >= 0x80) continue
    yield digits.reduceRight((value, digit) => value * 0x80 + digit)
    digits = []
  }
}

function isRecord(log: Buffer, start: number, end: number): boolean {
  const type = log[start + 6] as number
  if (type === 0 || type > LAST_TYPE) return false
  let crc = -1
  for (let at = start + 6; at < end; at++) crc = withByte(crc, log[at] as number)
  return log.readUInt32LE(start) === asStored(crc)
}

function withByte(crc: number, byte: number): number {
  return (crc >>> 8) ^ (CRC_TABLE[(crc ^ byte) & 0xff] as number)
}

/** LevelDB stores a checksum rotated, plus a constant. */
function asStored(crc: number): number {
  return (((~crc >>> 15) | (~crc << 17)) + 0xa282ead8) >>> 0
}
