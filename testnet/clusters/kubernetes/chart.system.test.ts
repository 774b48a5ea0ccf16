import { readFileSync } from 'node:fs'
import { BlockList } from 'node:net'
import { join } from 'node:path'
import { isDeepStrictEqual } from 'node:util'
import ava from 'ava'
import { parse, parseAllDocuments } from 'yaml'
import { resolveConfig } from '../../../node/core/config/index.ts'
import { parseClaimedGpus } from '../../../protocol/fit/gpu-grammar.ts'
import { output } from '../../rootless/command.ts'
import { CLONE } from '../../rootless/site.ts'
import { CHART, isInstalled, PATH } from './cluster.ts'

const test = isInstalled('helm') ? ava.serial : ava.serial.skip
const REQUIRED = 'image=localhost/swarm,joinToken=swarm-token-x,gpus.model=A100,gpus.memory=80GB'

const helm = (command: string, values: string, ...flags: string[]) =>
  output([
    'env',
    `PATH=${PATH}`,
    'KUBECONFIG=/dev/null',
    'helm',
    ...command.split(' '),
    CHART,
    '--set',
    `${REQUIRED},${values}`,
    ...flags
  ])

test('[needs helm] the chart passes `helm lint`, and has the documented alert rules', async (t) => {
  for (const values of [
    'metrics.podMonitor=true,pool.persistent=true',
    'pool.enabled=false,sandbox=full,cache.persistent=true,gpus.count=0'
  ])
    await helm('lint', values, '--strict')
  const rules = await helm('template', 'metrics.prometheusRule=true', '-s', 'templates/monitoring.yaml')
  t.like(parse(rules), { spec: parse(readFileSync(join(CLONE, 'docs/prometheus-rules.yaml'), 'utf8')) as unknown })
})

test('[needs helm] values that cannot work are refused with the reason', async (t) => {
  const cases = {
    'joinToken=': /swarm token create/,
    'gpus.model=': /set gpus.model/,
    'gpus.model=4090': /RTX4090/,
    'gpus.memory=23034MiB': /whole GB/,
    'allow=everyone': /needs sandbox=full/,
    'resources.limits.memory=1Gi': /set memoryGib instead/,
    'resources.requests.nvidia\\.com/gpu=2': /set gpus.count instead/,
    'metrics.port=4101': /another metrics.port/,
    'replicas=2': /replicas/,
    'env.SWARM_SANDBOX=auto': /remove env.SWARM_SANDBOX/
  }
  for (const [values, message] of Object.entries(cases)) await t.throwsAsync(helm('template', values), { message })
})

test('[needs helm] node labels, quantities, numbers and booleans reach the node as they were meant', async (t) => {
  const text = await helm(
    'template',
    'gpus.model=NVIDIA-H100-80GB-HBM3,gpus.memory=80Gi,env.A=false,env.B=0,env.C=2000000'
  )
  t.like(parseClaimedGpus(/"gpus\\":\\"(.*?)\\"/.exec(text)?.[1] ?? ''), [{ model: 'h100', memoryGb: 80 }])
  t.regex(text, /"A"\s+value: "false"\s+- name: "B"\s+value: "0"\s+- name: "C"\s+value: "2000000"/)
})

test('[needs helm] an installation has a NetworkPolicy, and warns if it is turned off', async (t) => {
  // The second is what `--reuse-values` makes of an older release.
  for (const values of ['providers=1', 'networkPolicy=null'])
    t.regex(await helm('install lab', values, '--dry-run=client'), /kind: NetworkPolicy/)
  const text = await helm('install lab', 'networkPolicy.enabled=false', '--dry-run=client')
  t.notRegex(text, /kind: NetworkPolicy/)
  t.regex(text, /WARNING: jobs can reach the cluster's Services/)
})

test('[needs helm] the NetworkPolicy selects providers, and excludes the cluster and cloud metadata', async (t) => {
  const text = await helm(
    'template',
    'podCidrs={11.0.0.0/16,fd00::/64},networkPolicy.blockedCidrs={203.0.113.0/24},networkPolicy.extraEgress[0].ports[0].port=3128'
  )
  const specOf = (kind: string): unknown =>
    parseAllDocuments(text)
      .map((document) => document.toJS() as { kind: string; spec: unknown } | null)
      .find((object) => object?.kind === kind)?.spec
  const { podSelector, egress } = specOf('NetworkPolicy') as {
    podSelector: { matchLabels: object }
    egress: Array<{ to?: Array<{ ipBlock?: { except: string[] } }>; ports?: object[] }>
  }
  t.like(specOf('StatefulSet'), { template: { metadata: { labels: podSelector.matchLabels } } })
  t.like(podSelector.matchLabels, { 'app.kubernetes.io/component': 'provider' })
  const blocked = new BlockList()
  for (const cidr of egress.flatMap(({ to = [] }) => to.flatMap(({ ipBlock }) => ipBlock?.except ?? [])))
    blocked.addSubnet(cidr.split('/')[0]!, Number(cidr.split('/')[1]))
  for (const address of ['10.96.0.1', '172.20.0.1', '169.254.169.254', '100.100.100.200', '11.0.0.1', '203.0.113.1'])
    t.true(blocked.check(address), address)
  t.false(blocked.check('198.51.100.1'))
  const { meshPorts, listen } = resolveConfig({}).config
  const openEverywhere = egress.flatMap(({ to, ports = [] }) => (to === undefined ? ports : []))
  for (const protocol of ['TCP', 'UDP'])
    for (const ports of [
      { port: 53 },
      { port: Number(listen[0]?.split('/').at(-1)) },
      { port: meshPorts.first, endPort: meshPorts.last }
    ])
      t.true(
        openEverywhere.some((rule) => isDeepStrictEqual(rule, { ...ports, protocol })),
        `${protocol} ${ports.port}`
      )
  t.like(egress.at(-1), { ports: [{ port: 3128 }] })
})
