/** Builds the Dockerfile over a base from debootstrap, and runs it as docs/providers/containers.md says. */
import { copyFileSync, existsSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import ava from 'ava'
import { cachedLatest } from '../../node/lease/environment/_kept.ts'
import { until } from '../local/process.ts'
import { NEEDS, siteOf, test } from './_test.ts'
import { assignments, output } from './command.ts'
import { CGROUP_MOUNT, CLONE } from './site.ts'

const IMAGE = 'localhost/swarm:latest'
/** On two cores, the build takes half an hour beside other tests. */
const TIMEOUT_MS = 3_600_000
const it = ['/usr/bin/buildah', '/usr/sbin/debootstrap'].every(existsSync) ? test : ava.serial.skip

const envFlags = (variables: Record<string, string>) => assignments(variables).flatMap((each) => ['--env', each])

const BUILD = ['build', '--layers', '--pull-never', '--network=host', '--build-arg', 'BASE=localhost/base']
/** The host may get its packages from a mirror with a private CA. */
const HOST_CERTIFICATES = '/etc/ssl/certs/ca-certificates.crt'

function buildahIn(folder: string, flags: string[] = []) {
  const storage = ['--root', join(folder, 'storage'), '--runroot', join(folder, 'run'), '--storage-driver', 'overlay']
  return (...args: string[]) => output(['unshare', '-m', 'buildah', ...storage, ...flags, ...args], TIMEOUT_MS)
}

async function buildBase(folder: string) {
  const buildah = buildahIn(folder)
  const base = join(folder, 'base')
  await output(['debootstrap', '--variant=minbase', 'bookworm', base])
  // As in Debian's own image, dpkg does not sync each file.
  writeFileSync(join(base, 'etc/dpkg/dpkg.cfg.d/docker-apt-speedup'), 'force-unsafe-io\n')
  const trusted = '/etc/host.crt'
  copyFileSync(HOST_CERTIFICATES, join(base, trusted))
  const env = { PATH: '/usr/local/bin:/usr/sbin:/usr/bin', NODE_EXTRA_CA_CERTS: trusted, PIP_CERT: trusted }
  await buildah('from', '--name', 'base', 'scratch')
  await buildah('add', 'base', base, '/')
  await buildah('config', ...envFlags({ ...env, SSL_CERT_FILE: trusted }), 'base')
  await buildah('commit', '--rm', 'base', 'localhost/base')
  rmSync(base, { recursive: true })
}

/** An image store with the base, and the layers that do not depend on Swarm's source. It is kept between runs. */
async function keptLayers() {
  const [steps = ''] = readFileSync(join(CLONE, 'Dockerfile'), 'utf8').split('COPY . .')
  const inputs = [join(CLONE, 'package.json'), join(CLONE, 'package-lock.json'), HOST_CERTIFICATES]
  const key = [steps, ...inputs.map((file) => readFileSync(file, 'utf8'))]
  const kept = await cachedLatest('image-layers', key, async (folder) => {
    await buildBase(folder)
    const dockerfile = join(folder, 'Dockerfile')
    writeFileSync(dockerfile, steps)
    await buildahIn(folder)(...BUILD, '--file', dockerfile, CLONE)
  })
  return join(kept, 'storage')
}

async function buildImage(folder: string) {
  const buildah = buildahIn(folder, ['--storage-opt', `overlay.imagestore=${await keptLayers()}`])
  const log = await buildah(...BUILD, '-t', IMAGE, CLONE)
  const archive = join(folder, 'swarm.tar')
  await buildah('push', IMAGE, `docker-archive:${archive}:${IMAGE}`)
  return { archive, log }
}

it(`${NEEDS} [needs buildah, debootstrap] the image joins with a token, runs a job and stops on SIGTERM`, async (t) => {
  t.timeout(TIMEOUT_MS)
  const site = siteOf(t)
  const containerd = await site.containerd()
  const { archive, log } = await buildImage(site.folder)
  t.regex(log, /RUN npm ci .*\n--> Using cache/, 'a change of the source does not install the packages again')
  await output(containerd.ctr('images', 'import', archive))
  const laptop = await (await site.root('laptop')).start('--no-offer')
  const { token } = await laptop.json<{ token: string }>('token', 'create', '--mine')

  const env = { ...site.settings('rented'), SWARM_JOIN_TOKEN: token, SWARM_SANDBOX: 'auto' }
  const id = await containerd.run([...CGROUP_MOUNT, '--cpus', '1', ...envFlags(env)], IMAGE)
  t.teardown(() => t.log(readFileSync(containerd.logFile(id), 'utf8')))
  await until('the provider', async () => (await laptop.ok('providers')).includes('rented'), 120_000)

  await laptop.write({ 'main.py': 'import ray\nprint("answer", ray.get(ray.remote(lambda: 6 * 7).remote()))\n' })
  t.regex(await laptop.ok('run', '-y', '--only', 'mine', '--', 'python', 'main.py'), /answer 42/)

  await output(containerd.ctr('task', 'kill', id))
  await until('its end', async () => (await output(containerd.ctr('task', 'list'))).includes('STOPPED'), 60_000)
  await output(containerd.ctr('task', 'delete', id))
})
