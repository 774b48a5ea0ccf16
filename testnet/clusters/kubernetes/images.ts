/**
 * A stand-in for the Dockerfile's image, which takes many minutes to build. It has the same entrypoint and variables, and
 * containerd mounts this host's /usr and the clone's code into each container, so pods need no `hostPath`.
 */
import { hash } from 'node:crypto'
import { mkdir, readFile, symlink, writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { output } from '../../rootless/command.ts'
import { copyEnvironments } from '../../rootless/home.ts'
import { CLONE } from '../../rootless/site.ts'

export const IMAGE = 'localhost/swarm:clone'
export const PAUSE_IMAGE = 'localhost/pause:1'

const PAUSE_ROOTFS_SCRIPT = `cp -L --parents /usr/bin/sleep $(ldd /usr/bin/sleep | grep -o '/[^ ]*') .`
const SWARM_ROOTFS_SCRIPT = `
  mkdir -p etc usr run root var/lib
  ln -s usr/bin usr/sbin usr/lib usr/lib64 .
  ln -s /run var/run
  install -d -m 1777 tmp var/tmp
  install -d -o 1000 var/lib/swarm
  cp -a --parents /etc/alternatives /etc/ld.so.cache /etc/os-release .
  chmod -R a+rX etc
  printf 'root:x:0:0::/root:/bin/sh\\nswarm:x:1000:1000::/var/lib/swarm:/bin/sh\\n' >etc/passwd
  printf 'root:x:0:\\nswarm:x:1000:\\n' >etc/group`
/** Bundles the code as the npm package does, so that a node starts just as quickly. */
const INSTALL_SCRIPT = `
  for name in node protocol proto scripts package.json tsconfig.json; do cp -r "$0/$name" .; done
  ln -s "$0/node_modules" .
  "$1" scripts/bundle.ts "$PWD" node/app/cli/entry.ts
  rm node_modules
  mkdir node_modules`

/** The base OCI runtime spec, from which containerd derives each container's spec. */
export async function runtimeSpec(folder: string): Promise<object> {
  const spec = JSON.parse(await output(['ctr', 'oci', 'spec'])) as { process: object; mounts: object[] }
  const mounts = Object.entries({
    '/usr': '/usr',
    '/usr/local': join(folder, 'local'),
    '/usr/local/swarm/node_modules': join(CLONE, 'node_modules'),
    '/opt': join(folder, 'opt')
  }).map(([destination, source]) => ({ destination, source, type: 'bind', options: ['bind', 'ro', 'private'] }))
  // Clear two `ctr` defaults that Kubernetes does not set.
  const process = { ...spec.process, rlimits: [], noNewPrivileges: false }
  return { ...spec, process, mounts: [...spec.mounts, ...mounts] }
}

/** Builds the images, and returns the paths of the archives to import. */
export async function buildImages(folder: string): Promise<string[]> {
  for (const name of ['bin', 'swarm']) await mkdir(join(folder, 'local', name), { recursive: true })
  await symlink('../swarm/scripts/swarm', join(folder, 'local/bin/swarm'))
  await output(['env', '-C', join(folder, 'local/swarm'), 'sh', '-ec', INSTALL_SCRIPT, CLONE, process.execPath])
  await copyEnvironments(join(folder, 'opt/swarm/environments'), '/opt/swarm/environments')
  return [
    await build(join(folder, 'pause'), PAUSE_IMAGE, PAUSE_ROOTFS_SCRIPT, { Cmd: ['/usr/bin/sleep', 'infinity'] }),
    await build(join(folder, 'image'), IMAGE, SWARM_ROOTFS_SCRIPT, await dockerfileConfig())
  ]
}

async function dockerfileConfig(): Promise<object> {
  // Move the install path out of node_modules, where Node does not run TypeScript.
  const text = (await readFile(join(CLONE, 'Dockerfile'), 'utf8'))
    .replaceAll('/lib/node_modules/', '/')
    .replaceAll('\\\n', '')
    .replace('$PATH', '/usr/local/bin:/usr/sbin:/usr/bin')
  const argumentsOf = (instruction: string): string[] => text.match(new RegExp(`(?<=^${instruction} ).*`, 'gm')) ?? []
  return {
    Env: argumentsOf('ENV').flatMap((line) => line.split(/ +/)),
    Entrypoint: JSON.parse(argumentsOf('ENTRYPOINT').join('')) as unknown,
    Cmd: JSON.parse(argumentsOf('CMD').join('')) as unknown
  }
}

async function build(folder: string, tag: string, script: string, config: object): Promise<string> {
  await mkdir(join(folder, 'root'), { recursive: true })
  await output(['env', '-C', join(folder, 'root'), 'sh', '-ec', `${script}\ntar -cf ../layer.tar .`])
  const rootfs = { type: 'layers', diff_ids: [`sha256:${hash('sha256', await readFile(join(folder, 'layer.tar')))}`] }
  const architecture = process.arch === 'x64' ? 'amd64' : process.arch
  const manifest = [{ Config: 'config.json', RepoTags: [tag], Layers: ['layer.tar'] }]
  await writeFile(join(folder, 'config.json'), JSON.stringify({ architecture, os: 'linux', config, rootfs }))
  await writeFile(join(folder, 'manifest.json'), JSON.stringify(manifest))
  await output(['tar', '-C', folder, '-cf', `${folder}.tar`, 'layer.tar', 'config.json', 'manifest.json'])
  return `${folder}.tar`
}

/** An idle pod that meets the `restricted` Pod Security level. */
export function plainPod(name: string, gpus: number): object {
  const securityContext = {
    runAsNonRoot: true,
    runAsUser: 1000,
    allowPrivilegeEscalation: false,
    capabilities: { drop: ['ALL'] },
    seccompProfile: { type: 'RuntimeDefault' }
  }
  const resources = { limits: { 'nvidia.com/gpu': gpus } }
  const containers = [{ name, image: IMAGE, command: ['tini', 'sleep', 'infinity'], resources, securityContext }]
  return { apiVersion: 'v1', kind: 'Pod', metadata: { name }, spec: { containers } }
}
