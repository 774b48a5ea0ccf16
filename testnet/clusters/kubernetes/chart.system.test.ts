import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import ava from 'ava'
import { parse } from 'yaml'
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
    command,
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
