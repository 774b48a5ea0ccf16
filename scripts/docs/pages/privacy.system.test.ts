/** The guides to choosing among providers: anna is a friend, and ben is a cheaper stranger. */
import { pagesOn, type Reader } from '../_reader.ts'

const page = pagesOn({
  providers: ['anna', 'ben'],
  requesters: ['laptop', 'workstation'],
  hasGpus: true,
  areFriends: false,
  env: (name) => ({ SWARM_ONLY: '', SWARM_PRICE_MICRO_PER_GPU_HOUR: name === 'anna' ? '500000' : '200000' })
})

async function prepare({ at }: Reader): Promise<void> {
  at().save('train.py', 'print("loss 0.25")\n')
  if (/\banna\b/.test(await at().run('swarm friends'))) return
  const invitation = /swarm-friend-\w+/.exec(await at('anna').run('swarm invite laptop'))?.[0]
  await at().run(`swarm join ${invitation}`)
}

let released: Promise<unknown> | undefined

/** Occupies anna's GPU until the reader's job is queued. */
async function occupyGpu({ at, stage }: Reader): Promise<void> {
  await at().run('swarm run --detach --name busy --gpus 1 --only anna -- sleep 600')
  await stage.event(at('anna').node, ({ event }) => event === 'hold:granted', 'the hold on the GPU')
  released = stage
    .event(stage.requester, ({ event }) => event === 'job:waiting', 'the queued job')
    .then(() => stage.swarm(stage.requester, 'job', 'stop', 'busy'))
}

page('docs/guides/privacy.md', {
  namesProviders: true,
  prepare: async (reader) => {
    await prepare(reader)
    reader.at().save('~/patients/visits.csv', 'id,age\n1,42\n')
  },
  after: ({ at }) => at().run('swarm only anyone')
})
// The page above has allowed strangers.
page('docs/guides/scheduling.md', {
  namesProviders: true,
  prepare,
  before: { '--wait 1h': occupyGpu },
  after: () => released
})
