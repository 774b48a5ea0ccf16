/** `swarm doctor --gpu` without root, which is the only way to test the sandbox `userns`. The driver is a stand-in. */
import { randomInt } from 'node:crypto'
import { mkdtempSync, rmSync } from 'node:fs'
import ava from 'ava'
import type { GpuReport } from '../../node/app/doctor/gpu.ts'
import { ROOT } from '../../node/core/installation.ts'
import { whyNoCompiler } from '../../node/lease/gpus/_cuda.ts'
import { startTwoGpus } from '../../node/lease/gpus/_two-gpus.ts'
import { NEEDS, test } from '../local/_stage.ts'
import { setUpHome } from './home.ts'

const it = whyNoCompiler() === '' ? test : ava.skip

/**
 * The clone may be in a directory that only root can enter. The stand-in driver masks parts of /proc, and user namespaces
 * need a whole one.
 */
const AS_USER = `home=$1 uid=$2
chown -hR $uid:$uid "$home"
ip link set lo up
cd "$home"
mkdir code proc
touch node
mount --bind "$3" code
mount --bind "$4" node
mount -t proc proc proc
exec setpriv --reuid=$uid --regid=$uid --clear-groups env -i HOME="$home" PATH=/usr/local/bin:/usr/bin:/usr/sbin \\
  SWARM_SANDBOX=auto ./node code/node/app/cli/main.ts doctor --gpu --json`

it(`${NEEDS} [needs gcc] without root, GPUs are tested in user namespaces and in the process sandbox`, async (t) => {
  const home = mkdtempSync('/var/tmp/gpu-doctor-')
  t.teardown(() => rmSync(home, { recursive: true }))
  await setUpHome(home, home)
  const gpu = await startTwoGpus()
  t.teardown(() => gpu.stop())
  gpu.plan('process:cuIpcGetMemHandle 304')
  const words = [home, String(randomInt(34_000, 54_000)), ROOT, process.execPath]
  const { code, output } = await gpu.host.run(['unshare', '--net', '--mount', 'sh', '-ec', AS_USER, 'sh', ...words])
  t.is(code, 0, output)
  const { about, checks, otherSandboxes } = JSON.parse(output) as GpuReport
  t.is(about['sandbox'], 'userns')
  t.like(checks.at(-1), { id: 'gpu-ipc', findings: [{ severity: 'ok' }] })
  t.like(otherSandboxes, [
    { sandbox: 'full', checks: [] },
    { sandbox: 'process', works: false }
  ])
  t.regex(otherSandboxes[1]?.checks.at(-1)?.findings[0]?.text ?? '', /\(304\) from cuIpcGetMemHandle/)
})
