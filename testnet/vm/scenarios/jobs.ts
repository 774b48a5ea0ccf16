/** Tests jobs in the guest's sandbox, and traffic through its WireGuard tunnel. */
import assert from 'node:assert/strict'
import { release } from 'node:os'
import { RAY_VERSION } from '../../../node/lease/environment/versions.ts'
import type { Scenario } from '../scenario.ts'
import { assertSucceeded } from '../shell.ts'
import { MEMORY_MIB, type Site } from '../site.ts'

const EXCHANGE_SCRIPT = `
import os, socket, sys, time
at, size = (os.environ['MASTER_ADDR'], int(os.environ['MASTER_PORT'])), 2_000_000
print('python %d.%d' % sys.version_info[:2], flush=True)
if os.environ['NODE_RANK'] == '0':
    other = socket.create_server(at).accept()[0]
    other.sendall(other.recv(size, socket.MSG_WAITALL))
    other.recv(1)
else:
    while (other := socket.socket()).connect_ex(at):
        time.sleep(2)
    other.sendall(sent := os.urandom(size))
    print('exchanged', other.recv(size, socket.MSG_WAITALL) == sent)
`

/** Sends 2 MB from one member to the other and back, and checks that both have the same Python version. */
export async function expectTunnel({ host }: Site): Promise<void> {
  const job = { flags: ['--nodes', '2', '--per-node'], files: { 'main.py': EXCHANGE_SCRIPT } }
  const { stdout } = assertSucceeded('the shared job', await host.submit(job))
  assert.match(stdout, /exchanged True/)
  const [first, second] = stdout.match(/python 3\.\d+/g) ?? []
  assert.ok(first !== undefined && first === second, stdout)
}

export const sharedJob: Scenario = {
  name: 'shared-job',
  shows: "guest and host share a job, with one Python and the kernel's WireGuard",
  everywhere: true,
  async run(site) {
    await expectTunnel(site)
    await site.guest.run('test -d /sys/module/wireguard; test -z "$(pidof wireguard-go)"')
    await site.expectNothingLeft()
  }
}

const PRINT_KERNELS_SCRIPT = `
import os, ray
from ray.util.scheduling_strategies import NodeAffinitySchedulingStrategy as On
ray.init()
kernel = ray.remote(num_cpus=0)(lambda: os.uname().release)
for node in ray.nodes():
    print('kernel', ray.get(kernel.options(scheduling_strategy=On(node['NodeID'], soft=False)).remote()))
`

export const ray: Scenario = {
  name: 'ray',
  shows: 'one Ray cluster runs tasks on guest and host',
  async run({ guest, host }) {
    const job = {
      flags: ['--nodes', '2', '--ray', RAY_VERSION, '--memory', '1GB'],
      files: { 'main.py': PRINT_KERNELS_SCRIPT }
    }
    const { stdout } = assertSucceeded('the Ray job', await host.submit(job))
    const kernels = [...stdout.matchAll(/kernel (\S+)/g)].map(([, name = '']) => name)
    assert.deepEqual(kernels.sort(), [release(), await guest.run('uname -r')].sort())
  }
}

const MEMORY_HOG_SCRIPT = `
print('limit', int(open('/sys/fs/cgroup/memory.max').read()) >> 20, flush=True)
taken = [b'x' * (10 << 20) for _ in range(${MEMORY_MIB / 10 + 20})]
print('survived')
`

export const memory: Scenario = {
  name: 'memory',
  shows: 'a job that takes too much memory is killed, its requester learns why, and the node lives on',
  async run(site) {
    const nodePid = () => site.guest.run('systemctl show --value -p MainPID swarm')
    const pidBefore = await nodePid()
    const { code, stdout, all } = await site.submit({ files: { 'main.py': MEMORY_HOG_SCRIPT } })
    assert.match(stdout, new RegExp(`limit ${MEMORY_MIB}$`, 'm'), all)
    assert.doesNotMatch(stdout, /survived/)
    assert.notEqual(code, 0)
    assert.match(all, /out.of.memory/i)
    assert.equal(await nodePid(), pidBefore)
    await site.expectNothingLeft()
  }
}
