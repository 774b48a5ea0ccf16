/** `vllm_split.py`, with a stand-in for vLLM that prints what it was given. */
import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import test, { type ExecutionContext } from 'ava'
import { execa } from 'execa'
import { ENGINE_SCRIPTS_DIR } from './engine.ts'

const EMBEDDING = 'model.embed_tokens.weight'
const NORM = 'model.norm.weight'
const HEAD = 'lm_head.weight'
const layers = (...numbers: number[]) => numbers.map((at) => `model.layers.${at}.mlp.up_proj.qweight`)
const NAMES = [EMBEDDING, ...layers(0, 1, 2, 3, 4, 5), NORM, HEAD]
const RECORDER = `
import json, os, sys
with open(sys.argv[2] + "/model.safetensors", "rb") as file:
    header = json.loads(file.read(int.from_bytes(file.read(8), "little")))
    data = file.read()
assert all(data[slice(*entry["data_offsets"])].decode() == name for name, entry in header.items())
print(json.dumps({"names": list(header), "flags": " ".join(sys.argv[3:]), "partition": os.getenv("VLLM_PP_LAYER_PARTITION")}))
`

/** Each tensor's content is its name. */
function safetensors(): Buffer {
  let end = 0
  const entry = ({ length }: string) => ({ dtype: 'U8', shape: [length], data_offsets: [end, (end += length)] })
  const header = JSON.stringify(Object.fromEntries(NAMES.map((name) => [name, entry(name)])))
  return Buffer.concat([
    Buffer.from(BigUint64Array.of(BigInt(header.length)).buffer),
    Buffer.from(header + NAMES.join(''))
  ])
}

async function start(t: ExecutionContext, rank: number | undefined, { where = 'ends', isTied = false } = {}) {
  const dir = mkdtempSync(join(tmpdir(), 'swarm-stage-'))
  t.teardown(() => rmSync(dir, { recursive: true, force: true }))
  const model = join(dir, 'model')
  mkdirSync(model)
  writeFileSync(join(model, 'config.json'), JSON.stringify({ tie_word_embeddings: isTied }))
  writeFileSync(join(model, 'model.safetensors'), safetensors())
  const member = {
    HOME: dir,
    PYTHONPATH: join(import.meta.dirname, '../../python'),
    SWARM_DATA: dir,
    SWARM_SPLIT_LAYERS: '3,2,1',
    SWARM_NODE_RANK: String(rank),
    SWARM_NUM_NODES: '3',
    SWARM_NODE_IPS: '127.0.0.1,127.0.0.2,127.0.0.3',
    MASTER_ADDR: '127.0.0.1',
    MASTER_PORT: '20050'
  }
  const args = [join(ENGINE_SCRIPTS_DIR, 'vllm_split.py'), where, 'python3', '-c', RECORDER, 'serve', model]
  // A worker fails when its engine ends.
  const { stdout, stderr } = await execa('python3', args, { env: rank === undefined ? {} : member, reject: false })
  t.notRegex(stderr, /Traceback/)
  return JSON.parse(stdout.split('\n').at(-1)!)
}

test('each stage gets its own tensors and the partition', async (t) => {
  t.like(await start(t, 0), { names: [EMBEDDING, ...layers(0, 1, 2), NORM], partition: '3,2,1' })
  const middle = await start(t, 1)
  t.deepEqual(middle.names, [...layers(3, 4), NORM])
  t.regex(middle.flags, /--node-rank 1 --pipeline-parallel-size 3 .* --headless$/)
  t.deepEqual((await start(t, 2)).names, [...layers(5), NORM, HEAD])
})

test('embeddings are on every stage that vLLM allocates them on', async (t) => {
  t.deepEqual((await start(t, 2, { isTied: true })).names, [EMBEDDING, ...layers(5), NORM, HEAD])
  t.deepEqual((await start(t, 1, { where: 'everywhere' })).names, [EMBEDDING, ...layers(3, 4), NORM, HEAD])
})

test('on one provider the command runs unchanged, without any module of the node', async (t) => {
  t.deepEqual(await start(t, undefined), { names: NAMES, flags: '', partition: null })
})
