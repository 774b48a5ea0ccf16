/** `llama_nodes.py` with an archive whose programs list made-up GPUs and print their flags. */
import { once } from 'node:events'
import { mkdirSync, mkdtempSync, readdirSync, readFileSync, rmSync, statSync, writeFileSync } from 'node:fs'
import { type AddressInfo, createServer } from 'node:net'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import test, { type ExecutionContext } from 'ava'
import { execa } from 'execa'
import { writeGguf } from './_gguf.ts'
import { ENGINE_SCRIPTS_DIR } from './engine.ts'

const RECORDER = `#!/bin/sh
if [ "$1" = --list-devices ]; then printf 'Available devices:\\n%s\\n' "$DEVICES"; else echo "$@" "$LLAMA_CACHE" >&2; fi
[ -z "$IS_KILLED" ] || kill -KILL $$`
/** Any hash shows that names follow the content. The system test has the real one. */
const HASH = 'from zlib import crc32 as fnv1a_64'
const gpu = (name: string, model = 'NVIDIA GeForce RTX 3090'): string =>
  `  ${name}: ${model} (24576 MiB, 24000 MiB free)\n`

async function provider(t: ExecutionContext, feedForward = 64) {
  const dir = mkdtempSync(join(tmpdir(), 'swarm-llama-'))
  const workers = createServer((socket) => socket.destroy()).listen(0, '127.0.0.1')
  await once(workers, 'listening')
  t.teardown(async () => {
    workers.close()
    await execa('chmod', ['-R', 'u+w', dir])
    rmSync(dir, { recursive: true })
  })
  const files = writeGguf(join(dir, 'model'), { layers: 4, width: 64, feedForward, parts: 2 })
  mkdirSync(join(dir, 'bin'))
  for (const name of ['llama-server', 'rpc-server']) writeFileSync(join(dir, 'bin', name), RECORDER, { mode: 0o755 })
  writeFileSync(join(dir, 'fnv_c.py'), HASH)
  await execa('tar', ['-czf', 'llama-cpp', 'bin'], { cwd: dir })
  const usual = {
    HOME: dir,
    SWARM_DATA: dir,
    PYTHONPATH: `${dir}:${join(import.meta.dirname, '../../python')}`,
    OMP_NUM_THREADS: '3',
    PORT: '8000',
    MASTER_PORT: String((workers.address() as AddressInfo).port),
    MODEL_GPUS: '1',
    DEVICES: gpu('CUDA0')
  }
  const start = async (env: Record<string, string>, ...flags: string[]): Promise<string> => {
    const options = { env: { ...usual, ...env }, reject: false, timeout: 60_000 }
    const { signal, stderr } = await execa(
      'python3',
      ['-B', join(ENGINE_SCRIPTS_DIR, 'llama_nodes.py'), 'a/b', ...flags],
      options
    )
    return signal ?? stderr
  }
  return { files, start }
}

const THREE = { SWARM_NODE_IPS: '127.0.0.1,127.0.0.1,127.0.0.1' }

test('one provider uses each leased GPU once, and offloads what does not fit', async (t) => {
  const { start } = await provider(t)
  const DEVICES = ['CUDA0', 'CUDA1', 'Vulkan0', 'Vulkan1'].map((name) => gpu(name)).join('')
  const flags = await start({ MODEL_GPUS: '2', DEVICES }, '-c', '99')
  t.regex(flags, /00001-of-00002.gguf .*--device CUDA0,CUDA1 --fit on --threads 3 .* -c 99 $/)
  t.notRegex(flags, /--rpc|--gpu-layers/)
})

test('a build that finds other GPUs than the leased ones does not start', async (t) => {
  const { start } = await provider(t)
  for (const DEVICES of ['', gpu('Vulkan0', 'llvmpipe (LLVM 15)'), gpu('Vulkan0') + gpu('Vulkan1')])
    t.regex(await start({ DEVICES }), /^this build of llama.cpp finds [02] GPUs, but the job has leased 1.*$/)
  t.regex(await start({ ...THREE, SWARM_NODE_RANK: '1', DEVICES: '' }), /^this build of llama.cpp finds 0 GPUs.*$/)
  t.regex(await start({ DEVICES: '', LLAMA_ON_CPU: '1' }), /--device none/)
})

test("rank 0's own GPU comes last, with the output layer", async (t) => {
  const { start } = await provider(t)
  const split = { ...THREE, SWARM_SPLIT_LAYERS: '37,25,18' }
  t.regex(await start(split), /--device RPC0,RPC1,CUDA0 --gpu-layers all --tensor-split 25,18,38 .*--flash-attn off/)
  t.notRegex(await start(split, '-ctv', 'q8_0'), /--flash-attn/)
  const equal = await start({ ...THREE, MODEL_GPUS: '2', DEVICES: gpu('CUDA0') + gpu('CUDA1') })
  t.regex(equal, /--device RPC0,RPC1,RPC2,RPC3,CUDA0,CUDA1 .*--tensor-split 1,1,1,1,1,1 /)
})

test("a worker listens at its job address, and never caches a damaged tensor under the sound one's name", async (t) => {
  const { start, files } = await provider(t, 160_000)
  const seed = async (): Promise<string[]> => {
    const said = await start({
      SWARM_NODE_IPS: '127.0.0.1,127.0.0.2,127.0.0.3',
      SWARM_NODE_RANK: '2',
      SWARM_SPLIT_LAYERS: '1,2,1'
    })
    t.regex(said, /^--host 127.0.0.3 .* --device CUDA0 --cache /)
    const cache = join(/--cache (.*)/.exec(said)![1]!, 'rpc')
    t.is(statSync(cache).mode & 0o222, 0)
    return readdirSync(cache)
  }
  const sound = await seed()
  t.is(sound.length, 3)
  // The second file has layers 2 and 3.
  const bytes = readFileSync(files[1]!)
  bytes[Math.floor(bytes.length * 0.4)]! ^= 1
  writeFileSync(files[1]!, bytes)
  t.is((await seed()).filter((name) => sound.includes(name)).length, 2)
})

test('a member whose worker is killed ends by SIGKILL too', async (t) => {
  const { start } = await provider(t)
  t.is(await start({ ...THREE, SWARM_NODE_RANK: '1', MODEL_GPUS: '0', IS_KILLED: '1' }), 'SIGKILL')
})
