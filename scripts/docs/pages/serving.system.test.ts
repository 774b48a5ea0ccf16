/** The pages about services, with a real model on CPUs and OpenAI's own client. Skipped where no hub answers. */
import type { ChildProcess } from 'node:child_process'
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import test from 'ava'
import { ENGINE_SCRIPTS_DIR } from '../../../node/app/engines/engine.ts'
import { responseJson } from '../../../node/app/http/client.ts'
import { hubUnavailableReason } from '../../../node/files/models/_public-hub.ts'
import { TRAINING_PROGRAM_DIR } from '../../../node/workloads/fine-tuning/training.ts'
import { buildEnvironment } from '../../../testnet/examples/runner/environment.ts'
import { fetchModel, HUB_ENV, type Python, pythonWith, startHubs } from '../../../testnet/examples/serve/hub.ts'
import { NEEDS, type Stage } from '../../../testnet/local/_stage.ts'
import { type PageOptions, pagesOn, type Reader } from '../_reader.ts'

const MODEL = 'HuggingFaceTB/SmolLM2-135M-Instruct'
const missing = NEEDS.includes(':') ? '' : await hubUnavailableReason(MODEL)
const folder = mkdtempSync(join(tmpdir(), 'swarm-serving-pages-'))
let python: Python
let hubs: ChildProcess[] | undefined

// The nodes reach neither a hub nor an index, and find all of it ready.
test.serial.before(async () => {
  if (NEEDS.includes(':') || missing !== '') return
  await buildEnvironment(join(ENGINE_SCRIPTS_DIR, 'llama-safetensors.txt'), undefined, undefined, true)
  await buildEnvironment(join(TRAINING_PROGRAM_DIR, 'requirements.txt'), undefined, undefined, true)
  await fetchModel(MODEL, join(folder, 'model'))
  writeFileSync(join(folder, 'requirements.txt'), 'openai==3.74.1\n')
  python = await pythonWith(join(folder, 'requirements.txt'))
})
test.after.always(() => {
  for (const hub of hubs ?? []) hub.kill()
  rmSync(folder, { recursive: true, force: true })
})

const pageOnTestnet = pagesOn({
  providers: ['anna', 'ben'],
  requesters: ['laptop', 'carol'],
  memoryMib: 8192,
  // Anna hosts a deputy, which reaches a mirror without HTTPS only as a data host.
  env: (name) => ({ ...HUB_ENV, ...(name === 'anna' && { SWARM_DATA_HOSTS: new URL(HUB_ENV.SWARM_MODEL_HUB).host }) }),
  missing
})

const servicesOf = async ({ testnet, requester }: Stage) =>
  await responseJson(testnet.client(requester).services.$get())

function page(file: string, options: PageOptions = {}): void {
  pageOnTestnet(file, {
    ...options,
    prepare: async (reader) => {
      const { t, stage } = reader
      hubs ??= await startHubs(stage.testnet.nodes, MODEL, join(folder, 'model'))
      t.teardown(async () => {
        for (const { name } of (await servicesOf(stage)).services)
          await stage.swarm(stage.requester, 'serve', 'stop', name)
      })
      await options.prepare?.(reader)
    }
  })
}

const withOpenai = (program: string) => (): string =>
  `PYTHONPATH='${python.env['PYTHONPATH']}' '${python.executable}' ${program}`
const lastAddress = ({ printed }: Reader): string => printed.match(/127\.0\.0\.1:\d+/g)?.at(-1) ?? ''

page('docs/start/serve-a-group.md', {
  replace: {
    'swarm-invitation-…': ({ printed }) => /swarm-invitation-\S+/.exec(printed)?.[0] ?? '',
    '127.0.0.1:38519': lastAddress,
    'http://anna:8100': ({ at }) => `http://${at('anna').node.address}:8100`
  },
  prepare: ({ t, at }) => t.teardown(async () => void (await at().type('swarm deputy remove --yes')))
})

page('docs/guides/services.md', {
  replace: { '127.0.0.1:41087': lastAddress, 'python chat.py': withOpenai('chat.py') }
})

page('docs/guides/service-models.md')

page('docs/guides/service-scaling.md', { replace: { '127.0.0.1:41087': lastAddress } })

page('docs/guides/fine-tuning-and-batches.md', {
  prepare: async ({ stage, at }) => {
    await at().run(`swarm serve hf:${MODEL} --name chat`)
    const { address, key } = await servicesOf(stage)
    await at().run(`export OPENAI_BASE_URL=${address} OPENAI_API_KEY=${key}`)
  },
  replace: { 'python batch.py': withOpenai('batch.py') }
})
