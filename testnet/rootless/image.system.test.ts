/** Builds the Dockerfile over a base from debootstrap, and runs it as docs/providers/containers.md says. */
import { copyFileSync, existsSync, readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import ava from 'ava'
import { until } from '../local/process.ts'
import { NEEDS, siteOf, test } from './_test.ts'
import { assignments, output } from './command.ts'
import { CGROUP_MOUNT, CLONE } from './site.ts'

const IMAGE = 'localhost/swarm:latest'
/** On two cores, the build takes half an hour beside other tests. */
const TIMEOUT_MS = 3_600_000
const it = ['/usr/bin/buildah', '/usr/sbin/debootstrap'].every(existsSync) ? test : ava.serial.skip

const envFlags = (variables: Record<string, string>) => assignments(variables).flatMap((each) => ['--env', each])

async function buildImage(folder: string) {
  const storage = ['--root', join(folder, 'storage'), '--runroot', join(folder, 'run'), '--storage-driver', 'overlay']
  const buildah = (...args: string[]) => output(['unshare', '-m', 'buildah', ...storage, ...args], TIMEOUT_MS)
  const base = join(folder, 'base')
  await output(['debootstrap', '--variant=minbase', 'bookworm', base])
  // As in Debian's own image, dpkg does not sync each file.
  writeFileSync(join(base, 'etc/dpkg/dpkg.cfg.d/docker-apt-speedup'), 'force-unsafe-io\n')
  // The host may get its packages from a mirror with a private CA.
  const trusted = '/etc/host.crt'
  copyFileSync('/etc/ssl/certs/ca-certificates.crt', join(base, trusted))
  const env = { PATH: '/usr/local/bin:/usr/sbin:/usr/bin', NODE_EXTRA_CA_CERTS: trusted, PIP_CERT: trusted }
  await buildah('from', '--name', 'base', 'scratch')
  await buildah('add', 'base', base, '/')
  await buildah('config', ...envFlags({ ...env, SSL_CERT_FILE: trusted }), 'base')
  await buildah('commit', 'base', 'localhost/base')
  const archive = join(folder, 'swarm.tar')
  await buildah('build', '--pull-never', '--network=host', '--build-arg', 'BASE=localhost/base', '-t', IMAGE, CLONE)
  await buildah('push', IMAGE, `docker-archive:${archive}:${IMAGE}`)
  return archive
}

it(`${NEEDS} [needs buildah, debootstrap] the image joins with a token, runs a job and stops on SIGTERM`, async (t) => {
  t.timeout(TIMEOUT_MS)
  const site = siteOf(t)
  const containerd = await site.containerd()
  await output(containerd.ctr('images', 'import', await buildImage(site.folder)))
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
