/** These pages need a Slurm cluster instead of a testnet. */
import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import type { ExecutionContext } from 'ava'
import { clusterOf, NEEDS, test } from '../../../testnet/clusters/slurm/_test.ts'
import { run } from '../../../testnet/rootless/command.ts'
import type { TestMachine } from '../../../testnet/rootless/machine.ts'
import { ROOT } from '../../root.ts'
import { missingLines, stepsOf } from '../transcript.ts'

const GPUS = { SWARM_CLAIM_GPUS: 'A100:80GB:1' }

async function follow(t: ExecutionContext, page: string, at: (machine: string) => TestMachine): Promise<void> {
  const problems: string[] = []
  let token = ''
  for (const step of stepsOf(readFileSync(join(ROOT, page), 'utf8'))) {
    if ('file' in step) throw new Error(`this test cannot save ${step.file}`)
    const machine = at(step.machine)
    if (step.command.startsWith('export SWARM_JOIN_TOKEN=')) machine.place.env['SWARM_JOIN_TOKEN'] = token
    const command = step.command.replace('swarm run', 'swarm run --accept-claimed --timeout bids=50s')
    const { code, stdout } = await run(machine.command(['sh', '-c', `exec 2>&1; ${command}`]))
    token ||= /swarm-token-[\w-]+/.exec(stdout)?.[0] ?? ''
    if (code !== step.exitCode) problems.push(`${command}: exited with ${code}`)
    problems.push(...missingLines(step.output, stdout).map((line) => `${command}: did not print: ${line}`))
    if (problems.length > 0 || process.env['SHOW_OUTPUT'] !== undefined) t.log(`$ ${command}\n${stdout}`)
  }
  t.deepEqual(problems, [])
}

test(`${NEEDS} docs/providers/slurm.md works as printed`, async (t) => {
  const cluster = await clusterOf(t)
  await cluster.login.sh('scontrol create PartitionName=gpu Nodes=compute')
  const student = await cluster.student(GPUS)
  await follow(t, 'docs/providers/slurm.md', () => student)
})

test(`${NEEDS} docs/providers/pools.md works as printed`, async (t) => {
  const cluster = await clusterOf(t)
  const laptop = await (await cluster.laptop()).start('--no-offer')
  const student = await cluster.student(GPUS)
  await follow(t, 'docs/providers/pools.md', (machine) => (machine === 'login' ? student : laptop))
})
