import { TIMEOUT_MS } from '../../../testnet/local/_running.ts'
import { until } from '../../../testnet/local/process.ts'
import { ROOT } from '../../root.ts'
import { pagesOn, type Reader, reinstall, useNewNode } from '../_reader.ts'

/** A time zone in which it is noon now, so that Ben's workstation is outside its hours. */
const offset = new Date().getUTCHours() - 12
const NOON = `Etc/GMT${offset < 0 ? '' : '+'}${offset}`

const LATEST_INVITATION = {
  'swarm://member/lab#…': ({ printed }: Reader) => printed.match(/swarm:\/\/member\/\S+/g)?.at(-1) ?? ''
}

const page = pagesOn({
  providers: ['anna', 'ben'],
  hasGpus: true,
  areFriends: false,
  env: () => ({ TZ: NOON, SWARM_PUBLIC_DHT: 'false', SWARM_MAP_PORTS: 'false' })
})

page('docs/start/share-a-lab.md', {
  machine: 'anna',
  after: ({ t, printed }) => void t.regex(printed, /^epoch 8/m),
  namesProviders: true,
  showsQuestions: true,
  prepare: async (reader) => {
    const { at } = reader
    await reinstall(reader, ['laptop', 'ben', 'anna'])
    // Carl does not use sudo.
    await at('laptop').run(`unset SWARM_OFFER
      swarm() { setpriv --bounding-set -net_admin,-sys_admin swarm "$@"; }; export -f swarm`)
    await at('laptop').run(`cp '${ROOT}/testnet/examples/train/train.py' .`)
  },
  replace: LATEST_INVITATION,
  before: {
    '--hours 18-8': async ({ stage, at }) => {
      for (const node of stage.providers) await stage.event(node, ({ event }) => event === 'gpu:passed', 'a GPU test')
      const findsBoth = async (): Promise<true | undefined> =>
        (await at('laptop').type('swarm providers')).output.match(/ 2\/2 /g)?.length === 2 || undefined
      await until('the laptop to find both workstations', findsBoth, TIMEOUT_MS)
    },
    'network usage': ({ stage, at, printed }) =>
      stage.waitForReceipts(at().node, /\bj-[0-9a-f]{16}/.exec(printed)?.[0] ?? '', 1)
  }
})

page('docs/providers/members.md', {
  machine: 'anna',
  namesProviders: true,
  prepare: async (reader) => {
    for (const name of ['anna', 'ben', 'laptop']) {
      await useNewNode(reader, name)
      await reader.at(name).run('export SWARM_OFFER=false; unset SWARM_NAME')
    }
  },
  replace: LATEST_INVITATION
})
