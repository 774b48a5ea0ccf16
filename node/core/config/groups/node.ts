import { MACHINE_NAME } from '../../text/peer-id.ts'
import { optional, setting } from '../definition.ts'
import * as kinds from '../kinds.ts'
import { defaultDataDir } from '../paths.ts'

export const node = {
  dataDir: setting<string>({
    kind: kinds.path,
    default: defaultDataDir,
    defaultText: '$XDG_DATA_HOME/swarm, else ~/.local/share/swarm',
    description: "Data directory for this node's identity, journal and results; each node needs its own"
  }),
  apiSocket: optional<string>({
    kind: kinds.path,
    defaultText: 'swarm.sock in the data directory',
    description: 'Path of the Unix socket on which the node serves its API to the CLI'
  }),
  eventLog: optional<string>({
    kind: kinds.path,
    defaultText: 'events.ndjson in the data directory',
    description: 'File to which every event is written as one line of JSON'
  }),
  metrics: setting<boolean>({
    kind: kinds.boolean,
    default: false,
    description:
      'Collect Prometheus metrics for the node, libp2p and GossipSub, served at GET /v1/metrics on the API socket'
  }),
  metricsPort: optional<number | string>({
    kind: kinds.metricsAddress,
    defaultText: 'none',
    description:
      'TCP port for /metrics and the health checks /livez and /readyz, without authentication: 9464 listens on loopback, and :9464 on all addresses; implies `--metrics`'
  }),
  logLevel: setting<'trace' | 'debug' | 'info' | 'warn' | 'error' | 'silent'>({
    kind: kinds.oneOf(['trace', 'debug', 'info', 'warn', 'error', 'silent']),
    default: 'info',
    description: 'Log level for standard error'
  }),
  name: setting<string>({
    kind: kinds.text(MACHINE_NAME, '1 to 32 letters, digits, dots, dashes or underscores', 'NAME'),
    // The default is not the hostname, which often contains the owner's name.
    default: '',
    defaultText: "a member's name on her first machine, or else two words derived from the node's key",
    topic: 'common',
    description: 'Display name, shown next to the peer ID; it does not have to be unique'
  }),
  notify: setting<string[]>({
    kind: kinds.notifyTargets,
    default: [],
    description:
      "Where to send notifications when one of this node's jobs finishes or this machine stops being offered: desktop, a webhook URL, or a program"
  }),
  only: setting<string>({
    kind: kinds.only,
    default: '',
    defaultText: 'friends; in a private or the open network, anyone',
    description:
      "Providers that may see this node's jobs, unless a job has its own --only: mine, friends, friends' names, member:NAME, attested, or anyone"
  }),
  webOrigins: setting<string[]>({
    kind: kinds.webOrigins,
    default: [],
    defaultText: 'localhost only',
    topic: 'network',
    description:
      "Additional web origins allowed to call this node's services (CORS); they still need an API key. '*' allows all"
  })
}
