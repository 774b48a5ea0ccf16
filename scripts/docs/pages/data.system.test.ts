/** The guides about a job's data. The S3 server and the model hub run on the nodes' own loopback. */
import { once } from 'node:events'
import { join } from 'node:path'
import test from 'ava'
import { SEAWEED_MISSING } from '../../../node/files/buckets/_seaweed.ts'
import { downloadModel, downloadWheels, indexOf } from '../../../node/lease/environment/_downloads.ts'
import { HUB_ENV, startHubs } from '../../../testnet/local/_hubs.ts'
import { startServers } from '../../../testnet/local/_servers.ts'
import { pagesOn, type Reader } from '../_reader.ts'

const page = pagesOn({
  env: () => HUB_ENV,
  prepare: async (nodes, dir) => {
    const index = indexOf(await downloadWheels('tokenizers==0.22.1'))
    for (const { env } of nodes) Object.assign(env, index, { SWARM_ENVIRONMENTS_DIR: join(dir, 'environments') })
  }
})

function saveCorpus({ at }: Reader, folder: string): void {
  at().save(`${folder}/a.txt`, 'the first text\n'.repeat(400))
  at().save(`${folder}/b.txt`, 'the second text\n'.repeat(300))
}

async function startBucket(reader: Reader): Promise<void> {
  const { t, stage, at } = reader
  const folder = join(at().home, 'lab')
  const config = join(at().home, 'aws-config')
  saveCorpus(reader, join(folder, 'corpus'))
  for (const server of await startServers({ nodes: [stage.requester] }, '_seaweed-main.ts', folder, config))
    t.teardown(async () => {
      if (server.kill()) await once(server, 'exit')
    })
  // The host's own variables would take precedence over the profile.
  await at().run(`unset \${!AWS_@}; export AWS_CONFIG_FILE='${config}'`)
}

page('docs/guides/datasets.md', {
  prepare: (reader) => {
    saveCorpus(reader, 'corpus')
    reader.at().save('~/patients/visits.csv', 'patient,visits\n1,3\n2,5\n')
  }
})

if (SEAWEED_MISSING === undefined) page('docs/guides/buckets.md', { prepare: startBucket })
else test.skip(`[needs ${SEAWEED_MISSING}] docs/guides/buckets.md works as printed`, () => {})

page('docs/guides/models.md', {
  prepare: async ({ t, stage }) => {
    const model = await downloadModel('google-bert/bert-base-uncased', /^(config|tokenizer.*)\.json$/)
    for (const hub of await startHubs(stage.testnet, model)) t.teardown(() => void hub.kill())
  },
  replace: { 'google-bert/': 'owner/' }
})
