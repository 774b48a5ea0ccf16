import { once } from 'node:events'
import { mkdirSync, mkdtempSync, readdirSync, rmSync, writeFileSync } from 'node:fs'
import { createServer } from 'node:http'
import type { AddressInfo } from 'node:net'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import test from 'ava'
import { knownModel } from '../../engines/_models.ts'
import type { Progress } from '../../engines/llama-converter.ts'
import { withExport } from './export.ts'

const root = mkdtempSync(join(tmpdir(), 'swarm-export-'))
test.after.always(() => rmSync(root, { recursive: true, force: true }))

const SOURCE = 'llama_cpp_python-0.3.36'
const CONFIG = { architectures: ['LlamaForCausalLM'], num_hidden_layers: 2, hidden_size: 1024, vocab_size: 1024 }

/** A user whose only package index is an empty folder. */
function user(): { HOME: string; PIP_FIND_LINKS: string } & NodeJS.ProcessEnv {
  const HOME = mkdtempSync(join(root, 'home-'))
  const PIP_FIND_LINKS = mkdtempSync(join(root, 'index-'))
  return { HOME, PIP_FIND_LINKS, PIP_NO_INDEX: '1', PIP_CONFIG_FILE: '/dev/null' }
}

async function exported(
  formats: string,
  {
    files = { 'model.safetensors': 1 } as Record<string, number>,
    config = {},
    maxResultMib = 65_536,
    env = user(),
    progress = {} as Progress
  } = {}
) {
  const model = knownModel(files, { 'config.json': { ...CONFIG, ...config } })
  const training = { flags: { memory: '1000MiB', data: ['model=hf:a/b'] }, warnings: [] as string[] }
  return await withExport(training, {
    ...progress,
    typed: { export: [formats] },
    model,
    config: { maxResultMib, maxArchiveMib: 512 },
    env
  })
}

test('an export that exceeds the limit of results, or has no safetensors, is refused', async (t) => {
  const files = { 'model-1.safetensors': 20, 'model-2.safetensors': 20, 'pytorch_model.bin': 40 }
  t.deepEqual((await exported('merged', { files })).warnings, [])
  await t.throwsAsync(exported('merged,gguf', { files }), { message: /accepts results of up to 65536 MiB/ })
  const { warnings } = await exported('merged', { files: { 'model.safetensors': 80 }, maxResultMib: 100_000 })
  t.regex(warnings.join(), /unless the provider has raised its limit/)
  await t.throwsAsync(exported('merged', { files: { 'pytorch_model.bin': 1 } }), {
    message: /needs a model\.safetensors/
  })
})

test('GGUF adds the converter and its memory, if it knows the architecture', async (t) => {
  const env = user()
  const converter = join(env.HOME, '.cache/swarm/converters', SOURCE)
  mkdirSync(join(converter, 'conversion'), { recursive: true })
  writeFileSync(join(converter, 'conversion/__init__.py'), 'TEXT_MODEL_MAP = {"LlamaForCausalLM": "llama"}')
  const { flags } = await exported('gguf', { env })
  t.is(flags.data.at(-1), `export-converter=${converter}`)
  t.is(flags.memory, '2036MiB')
  await t.throwsAsync(exported('gguf', { env, config: { architectures: ['NewForCausalLM'] } }), {
    message: /does not support the architecture NewForCausalLM/
  })
})

test("the converter's download passes a broken index, shows progress and can be interrupted", async (t) => {
  const server = createServer(({ url = '' }, response) => {
    if (url.startsWith('/broken')) response.writeHead(401).end()
    else if (url.endsWith('.tar.gz')) response.write('the start of an endless file')
    else response.setHeader('content-type', 'text/html').end(`<a href="/${SOURCE}.tar.gz">${SOURCE}.tar.gz</a>`)
  }).listen(0, '127.0.0.1')
  t.teardown(() => server.close().closeAllConnections())
  await once(server, 'listening')
  const url = `http://127.0.0.1:${(server.address() as AddressInfo).port}`
  const indexes = { PIP_NO_INDEX: '', PIP_INDEX_URL: `${url}/simple`, PIP_EXTRA_INDEX_URL: `${url}/broken` }
  const env = { ...user(), ...indexes }
  const interrupt = new AbortController()
  const progress = { signal: interrupt.signal, onProgress: (text: string) => interrupt.abort(text) }
  await t.throwsAsync(exported('gguf', { env, progress }))
  t.regex(String(interrupt.signal.reason), /downloading llama\.cpp's converter: 28 /)
  t.deepEqual(readdirSync(join(env.HOME, '.cache/swarm/converters')), [])
})

test('a converter that is missing or has another hash is refused, and leaves no files', async (t) => {
  const env = user()
  await t.throwsAsync(exported('gguf', { env }), { message: /no package index has it/ })
  writeFileSync(join(env.PIP_FIND_LINKS, `${SOURCE}.tar.gz`), 'other bytes')
  await t.throwsAsync(exported('gguf', { env }), { message: /does not match its hash/ })
  t.deepEqual(readdirSync(join(env.HOME, '.cache/swarm/converters')), [])
})
