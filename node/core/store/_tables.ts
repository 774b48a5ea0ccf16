/** Reads all blocks of a LevelDB table, deleted values included. Snappy compression would hide text from a plain search. */

const FOOTER_BYTES = 48
const MAGIC = '57fb808b247547db'

class Reader {
  readonly #bytes: Buffer
  at = 0

  constructor(bytes: Buffer) {
    this.#bytes = bytes
  }

  take(count: number): Buffer {
    this.at += count
    return this.#bytes.subarray(this.at - count, this.at)
  }

  uint(bytes: number): number {
    return this.take(bytes).readUIntLE(0, bytes)
  }

  varint(): number {
    const byte = this.uint(1)
    return byte < 128 ? byte : byte - 128 + 128 * this.varint()
  }
}

function unsnappy(packed: Buffer): Buffer {
  const reader = new Reader(packed)
  const out = Buffer.alloc(reader.varint())
  for (let at = 0; at < out.length; ) {
    const tag = reader.uint(1)
    const kind = tag & 3
    const size = tag >> 2
    if (kind === 0) {
      at += reader.take((size < 60 ? size : reader.uint(size - 59)) + 1).copy(out, at)
      continue
    }
    const back = kind === 1 ? (tag >> 5) * 256 + reader.uint(1) : reader.uint(2 * kind - 2)
    for (const end = at + (kind === 1 ? (size & 7) + 4 : size + 1); at < end; at++) out[at] = out[at - back]!
  }
  return out
}

/** Empty for a table that is still being written. */
export function tableContent(table: Buffer): Buffer {
  if (table.subarray(-8).toString('hex') !== MAGIC) return Buffer.alloc(0)
  const block = (handle: Reader): Buffer => {
    const start = handle.varint()
    const end = start + handle.varint()
    return table[end] === 1 ? unsnappy(table.subarray(start, end)) : table.subarray(start, end)
  }
  const footer = new Reader(table.subarray(-FOOTER_BYTES))
  const blocks = [block(footer)]
  const index = block(footer)
  const entries = new Reader(index)
  while (entries.at < index.length - 4 * (1 + index.readUInt32LE(index.length - 4))) {
    entries.varint() // Bytes shared with the previous key.
    const keyBytes = entries.varint()
    entries.varint() // Length of the value.
    entries.take(keyBytes)
    blocks.push(block(entries))
  }
  return Buffer.concat(blocks)
}
