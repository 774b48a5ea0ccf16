/** For tests: a laptop that submits jobs, and a student with its join token on the login node. */
import { spawn } from 'node:child_process'
import { once } from 'node:events'
import type { ExecutionContext } from 'ava'
import type { AllocationView } from '../../../node/app/cli/slurm/views.ts'
import type { PoolView } from '../../../protocol/pool/types.ts'
import { until } from '../../local/process.ts'
import { output, type Variables } from '../../rootless/command.ts'
import type { TestMachine } from '../../rootless/machine.ts'
import { clusterOf } from './_test.ts'
import type { SlurmCluster } from './cluster.ts'

export const WAIT_MS = 240_000
export const GPU_JOB = ['run', '-y', '--gpus', '1', '--accept-claimed']

/** Counts its lives in a file that it writes only at SIGTERM. Its exit code 0 then is no success. */
export const LIVES = `import os, signal, sys
signal.pthread_sigmask(signal.SIG_BLOCK, {signal.SIGTERM})
life = int(open('life').read()) + 1 if os.path.exists('life') else 1
if life < int(sys.argv[1]):
    print('life', life, flush=True)
    signal.sigwait({signal.SIGTERM})
    if life == 1 and signal.sigtimedwait({signal.SIGTERM}, 2): os._exit(1)  # A second one would interrupt a handler.
    with open('life', 'w') as file: file.write(str(life))
    os._exit(0)
print('finished in life', life)`

export async function labOf(t: ExecutionContext) {
  return await labIn(await clusterOf(t))
}

/** @param env for both users */
export async function labIn(cluster: SlurmCluster, env: Variables = {}, { isManaged = false } = {}) {
  const laptop = await (await cluster.laptop(env)).start('--no-offer')
  if (isManaged) await laptop.manageNetwork()
  const token = (await laptop.ok('token', 'create', '--mine')).trim()
  const student = await cluster.student({
    ...env,
    SWARM_JOIN_TOKEN: token,
    SWARM_SANDBOX: 'auto',
    SWARM_CLAIM_GPUS: 'A100:80GB:1'
  })
  const sh = async (script: string): Promise<string> => (await output(student.command(['sh', '-ec', script]))).trim()
  const slurm = async (command: string, ...args: string[]) =>
    JSON.parse(await student.ok('slurm', command, '--json', ...args)) as {
      allocations: AllocationView[]
      pool?: PoolView
      pid?: number
    }
  const emptied = () => until('an empty queue', async () => (await sh('sleep 0.5; squeue -h')) === '', WAIT_MS)
  const leftovers = () => cluster.compute.sh('find /tmp /var/tmp /dev/shm -maxdepth 1 -user student -name "swarm*"')
  // The saver starts some seconds after a program, and then catches SIGTERM, which is 0x4000 in this mask.
  const saverRuns = () =>
    until(
      'the saver',
      async () =>
        /^\w+[4-7c-f]\w{3} .*_swarm_saving/m.test(await cluster.compute.sh('sleep 0.5; ps -eww -o caught=,args=')),
      WAIT_MS
    )
  return { cluster, laptop, student, token, sh, slurm, emptied, leftovers, saverRuns }
}

/** A command whose output is read while it runs. It ends with the cluster. */
export function begin(machine: TestMachine, ...args: string[]) {
  const [file = '', ...words] = machine.command(['swarm', ...args])
  const child = spawn(file, words, { stdio: ['ignore', 'pipe', 'pipe'] })
  let text = ''
  for (const stream of [child.stdout, child.stderr]) stream.on('data', (chunk) => (text += String(chunk)))
  return {
    ended: once(child, 'close').then(([code]) => ({ code: code as number | null, text })),
    prints: (pattern: RegExp) =>
      until('output', () => pattern.exec(text) ?? undefined, WAIT_MS).catch((cause: unknown) => {
        throw new Error(`${pattern} is not in:\n${text}`, { cause })
      })
  }
}
