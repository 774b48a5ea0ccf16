/** The walkthrough that embeds a corpus, with the real model and the packages of testnet/examples/embed. */
import { join } from 'node:path'
import { hubUnavailableReason } from '../../../node/files/models/_public-hub.ts'
import { DOWNLOAD_MS } from '../../../node/lease/environment/_downloads.ts'
import { buildEnvironment } from '../../../testnet/examples/runner/environment.ts'
import { fetchModel, HUB_ENV, startHubs } from '../../../testnet/examples/serve/hub.ts'
import { ROOT } from '../../root.ts'
import { pagesOn } from '../_reader.ts'

const MODEL = 'sentence-transformers/all-MiniLM-L6-v2'
const page = pagesOn({ providers: ['anna', 'ben'], env: () => HUB_ENV, missing: await hubUnavailableReason(MODEL) })

page('docs/start/embed-a-corpus.md', {
  // The nodes reach neither an index nor the hub.
  prepare: async ({ t, stage }) => {
    t.timeout(DOWNLOAD_MS)
    await buildEnvironment(join(ROOT, 'testnet/examples/embed/requirements.txt'), undefined, undefined, true)
    const folder = join(stage.dir, 'model')
    await fetchModel(MODEL, folder)
    for (const hub of await startHubs(stage.testnet.nodes, MODEL, folder)) t.teardown(() => void hub.kill())
  }
})
