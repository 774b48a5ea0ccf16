/** For tests and benchmarks: GGUF files of a Llama with random Q8_0 weights, which llama.cpp can run. */
import { createCipheriv, hash } from 'node:crypto'
import { mkdirSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'

export interface Shape {
  layers: number
  /** A multiple of 64. */
  width: number
  feedForward: number
  /** The number of files. @default 1 */
  parts?: number
}

/** Its feed-forward tensors exceed the 10 MiB above which llama.cpp's RPC uses its cache. */
export const WIDE = { width: 512, feedForward: 20_480 }

const VOCABULARY = 2048
const BLOCK = { values: 32, bytes: 34 }

const u32 = (value: number): Buffer => Buffer.from(Uint32Array.of(value).buffer)
const u64 = (value: number): Buffer => Buffer.from(BigUint64Array.of(BigInt(value)).buffer)
const f32 = (value: number): Buffer => Buffer.from(Float32Array.of(value).buffer)
const text = (value: string): Buffer => Buffer.concat([u64(Buffer.byteLength(value)), Buffer.from(value)])
const field = (name: string, type: number, ...value: Buffer[]): Buffer =>
  Buffer.concat([text(name), u32(type), ...value])

/** The bytes of one layer's matrices. */
export function layerBytes({ width, feedForward }: Omit<Shape, 'layers'>): number {
  return ((4 * width + 3 * feedForward) * width * BLOCK.bytes) / BLOCK.values
}

/** Returns the paths of the files. The same shape always gives the same weights. */
export function writeGguf(folder: string, shape: Shape): string[] {
  const { parts = 1 } = shape
  const all = tensorsOf(shape)
  const perPart = Math.ceil(all.length / parts)
  mkdirSync(folder, { recursive: true })
  return Array.from({ length: parts }, (_, part) => {
    const fields = [
      ...(part === 0 ? metadataOf(shape) : []),
      field('split.no', 2, Buffer.of(part, 0)),
      field('split.count', 2, Buffer.of(parts, 0)),
      field('split.tensors.count', 5, u32(all.length))
    ]
    const tensors = all.slice(part * perPart, (part + 1) * perPart)
    const header = [Buffer.from('GGUF'), u32(3), u64(tensors.length), u64(fields.length), ...fields]
    let offset = 0
    const weights = tensors.map(([name, ...sizes]) => {
      header.push(text(`${name}.weight`), u32(sizes.length), ...sizes.map(u64), u32(sizes[1] ? 8 : 0), u64(offset))
      const bytes = weightsOf(name, sizes)
      offset += bytes.length
      return bytes
    })
    const path = join(folder, `random-Q8_0${parts === 1 ? '' : `-0000${part + 1}-of-0000${parts}`}.gguf`)
    writeFileSync(path, Buffer.concat([...header, Buffer.alloc(-Buffer.concat(header).length & 31), ...weights]))
    return path
  })
}

function tensorsOf({ layers, width, feedForward }: Shape): Array<[string, ...number[]]> {
  const tensors: Array<[string, ...number[]]> = [['output_norm', width]]
  for (const name of ['token_embd', 'output']) tensors.push([name, width, VOCABULARY])
  for (let at = 0; at < layers; at++) {
    for (const name of ['attn', 'ffn']) tensors.push([`blk.${at}.${name}_norm`, width])
    for (const name of ['q', 'k', 'v', 'output']) tensors.push([`blk.${at}.attn_${name}`, width, width])
    for (const name of ['gate', 'up']) tensors.push([`blk.${at}.ffn_${name}`, width, feedForward])
    tensors.push([`blk.${at}.ffn_down`, feedForward, width])
  }
  return tensors
}

function weightsOf(name: string, [columns = 0, rows]: number[]): Buffer {
  if (rows === undefined) return Buffer.alloc(4 * columns, f32(1))
  const random = createCipheriv('aes-256-ctr', hash('sha256', name, 'buffer'), Buffer.alloc(16))
  const bytes = random.update(Buffer.alloc((columns * rows * BLOCK.bytes) / BLOCK.values))
  // A float16 power of two that about keeps the variance, so that every layer affects the text.
  const scale = (15 - Math.round(Math.log2(74 * Math.sqrt(columns)))) << 10
  for (let at = 0; at < bytes.length; at += BLOCK.bytes) bytes.writeUInt16LE(scale, at)
  // Byte tokens get logits of 0, since they would make the text invalid UTF-8.
  return name === 'output' ? bytes.fill(0, 0, (259 * bytes.length) / rows) : bytes
}

function metadataOf({ layers, width, feedForward }: Shape): Buffer[] {
  const numbers = {
    block_count: layers,
    context_length: 131_072,
    embedding_length: width,
    feed_forward_length: feedForward,
    'attention.head_count': width / 64
  }
  const tokens = ['<unk>', '<s>', '</s>']
  for (let byte = 0; byte < 256; byte++) tokens.push(`<0x${Buffer.of(byte).toString('hex').toUpperCase()}>`)
  while (tokens.length < VOCABULARY) tokens.push(`▁w${tokens.length}`)
  return [
    field('general.architecture', 8, text('llama')),
    ...Object.entries(numbers).map(([name, value]) => field(`llama.${name}`, 4, u32(value))),
    field('llama.attention.layer_norm_rms_epsilon', 6, f32(1e-5)),
    field('tokenizer.ggml.model', 8, text('llama')),
    field('tokenizer.ggml.tokens', 9, u32(8), u64(VOCABULARY), ...tokens.map(text))
  ]
}
