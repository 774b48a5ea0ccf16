/** The walkthrough trains the real model, on the CPU. Skipped where no hub has it. */
import { join } from 'node:path'
import { DOWNLOAD_MS } from '../../../node/lease/environment/_downloads.ts'
import { hubUnavailableReason } from '../../../node/files/models/_public-hub.ts'
import { buildDetectedEnvironment } from '../../../testnet/examples/runner/environment.ts'
import { fetchModel } from '../../../testnet/examples/serve/hub.ts'
import { HUB_ENV, startHubs } from '../../../testnet/local/_hubs.ts'
import { until } from '../../../testnet/local/process.ts'
import { pagesOn } from '../_reader.ts'

const MODEL = 'HuggingFaceTB/SmolLM2-135M-Instruct'

const page = pagesOn({
  hasGpus: true,
  areFriends: false,
  env: () => HUB_ENV,
  missing: await hubUnavailableReason(MODEL)
})

page('docs/start/fine-tune.md', {
  prepare: async ({ t, stage }) => {
    t.timeout(DOWNLOAD_MS)
    const folder = join(stage.dir, 'model')
    await fetchModel(MODEL, folder)
    for (const hub of await startHubs(stage.testnet, folder)) t.teardown(() => void hub.kill())
  },
  // The testnet's hubs name a model after its directory.
  replace: { [MODEL]: 'owner/model' },
  before: {
    // On a busy machine, training takes longer than a command may.
    'swarm job wait': async ({ stage }) => {
      const end = async () => stage.history(stage.requester).find(({ event }) => event === 'job:ended')
      await until('the end of the training', end, DOWNLOAD_MS)
    },
    'swarm run': async ({ at }) => {
      const folder = join(at().home, 'project')
      await buildDetectedEnvironment(folder, ['python', 'finetune.py'], () => {}, AbortSignal.timeout(DOWNLOAD_MS))
    }
  }
})
