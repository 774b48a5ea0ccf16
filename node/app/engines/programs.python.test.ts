/** The Python programs that providers get beside the engines. */
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import test from 'ava'
import { execa } from 'execa'
import { ENGINE_SCRIPTS_DIR } from './engine.ts'

/** Writes the header of a GGUF file with these numbers, and words behind them that are cut off. */
function ggufHeader(kind: string, numbers: Record<string, number | number[]>): Buffer {
  const u32 = (value: number): Buffer => Buffer.from(Uint32Array.of(value).buffer)
  const u64 = (value: number): Buffer => Buffer.from(BigUint64Array.of(BigInt(value)).buffer)
  const text = (value: string): Buffer => Buffer.concat([u64(Buffer.byteLength(value)), Buffer.from(value)])
  const rows = Object.entries(numbers).map(([name, value]) =>
    Buffer.concat([
      text(`${kind}.${name}`),
      ...(Array.isArray(value) ? [u32(9), u32(4), u64(value.length), ...value.map(u32)] : [u32(4), u32(value)])
    ])
  )
  const first = Buffer.concat([text('general.architecture'), u32(8), text(kind)])
  const words = Buffer.concat([text('tokenizer.ggml.tokens'), u32(9), u32(8), u64(1e6)])
  return Buffer.concat([Buffer.from('GGUF'), u32(3), u64(1), u64(rows.length + 2), first, ...rows, words])
}

test('a GGUF file says what it is for, and how much memory its context takes, before its words', async (t) => {
  const dir = mkdtempSync(join(tmpdir(), 'swarm-gguf-'))
  t.teardown(() => rmSync(dir, { recursive: true, force: true }))
  const ask = async (kind: string, numbers: Record<string, number | number[]>): Promise<unknown> => {
    const file = join(dir, 'model.gguf')
    writeFileSync(file, ggufHeader(kind, numbers))
    const code =
      'import sys, gguf_header as g; h = g.Header(sys.argv[1]); print(h.embeds, h.bytes_for_token, h.get("context_length"))'
    return (await execa('python3', ['-c', code, file], { env: { PYTHONPATH: ENGINE_SCRIPTS_DIR } })).stdout
  }
  const shape = { block_count: 30, embedding_length: 576, 'attention.head_count': 9 }
  t.is(await ask('llama', { ...shape, context_length: 2048, 'attention.head_count_kv': 3 }), 'False 23040 2048')
  t.is(await ask('lfm2', { ...shape, 'attention.head_count_kv': [0, 3, 3] }), 'False 1536 0')
  t.is(await ask('bert', { ...shape, pooling_type: 1 }), 'True 69120 0')
})
