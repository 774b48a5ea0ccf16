import { cp, mkdir, readFile, writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import ava from 'ava'
import { DOWNLOAD_MS, downloadWheels, indexOf } from '../../../node/lease/environment/_downloads.ts'
import { findTool } from '../../../node/machine/privileged/host/command.ts'
import { siteOf } from '../../rootless/_test.ts'
import { output, run } from '../../rootless/command.ts'

const hasNamespaces = (await run(['sh', '-c', 'unshare -mn true'], 60_000)).code === 0
const test = hasNamespaces && process.arch === 'x64' && findTool('gcc') !== undefined ? ava.serial : ava.serial.skip

const RUN = 'run -y --per-node --ray none --cpus 1 --memory 900MB --max-time 5m --requirements requirements.txt'.split(
  ' '
)
const NVML = 'libnvidia-ml.so.1'

test('[needs root, namespaces, gcc, x86-64] NCCL mock: libnccl connects two providers over streams, although one host selects InfiniBand', async (t) => {
  t.timeout(DOWNLOAD_MS + 600_000)
  const site = siteOf(t)
  const wheels = await downloadWheels(await readFile(join(import.meta.dirname, 'requirements.txt'), 'utf8'))
  const env = { ...indexOf(wheels), SWARM_MESH: 'streams' }
  const desk = await site.root('desk', { env })
  const cluster = await site.root('cluster', { env })
  const { project } = cluster.place
  await cp(import.meta.dirname, project, { recursive: true })
  await output(cluster.command(['gcc', '-shared', '-fPIC', `-Wl,-soname,${NVML}`, 'runtime.c', '-o', NVML]))

  const etc = join(site.folder, 'etc')
  await mkdir(etc)
  await writeFile(join(etc, 'nccl.conf'), 'NCCL_NET=IB\n')
  const withEtc = ['unshare', '-m', 'sh', '-c', 'mount -t overlay -o "lowerdir=$0:/etc" none /etc && exec "$@"', etc]
  await output([...withEtc, ...cluster.command(['swarm', 'start', '--detach', '--sandbox', 'process'])])
  const overridden = await cluster.swarm(
    ...RUN,
    '--env',
    'NCCL_NET=IB',
    '--',
    'sh',
    '-c',
    'cat /etc/nccl.conf; python ring.py'
  )
  t.not(overridden.code, 0)
  t.regex(overridden.stdout + overridden.stderr, /\bNCCL_NET=IB$.*Failed to initialize any NET plugin/ms)

  await desk.start('--sandbox', 'auto')
  await desk.invite(cluster)
  const log = await cluster.ok(...RUN, '--nodes', '2', '--env', 'NCCL_DEBUG=INFO', '--', 'python', 'ring.py')
  t.deepEqual(log.match(/\d(?=: data arrived intact)/g)?.toSorted(), ['0', '1', '2', '3'])
  t.regex(log, /via SHM/)
  t.regex(log, /via NET\/Socket/)
})
