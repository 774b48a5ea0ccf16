/** The configuration files that `boot.sh` reads. */
import { randomUUID } from 'node:crypto'
import { mkdir, writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { stringify } from 'smol-toml'
import { PAUSE_IMAGE, runtimeSpec } from './images.ts'

export const NODE_IP = '10.79.0.1'
export const API_IP = '10.96.0.1'
export const POD_SUBNET = '10.80.0.0/24'
export const CNI_PLUGINS = '/usr/lib/cni'

const KUBELET = {
  apiVersion: 'kubelet.config.k8s.io/v1beta1',
  kind: 'KubeletConfiguration',
  address: NODE_IP,
  healthzPort: 0,
  authentication: { anonymous: { enabled: true }, webhook: { enabled: false } },
  authorization: { mode: 'AlwaysAllow' },
  clusterDNS: [NODE_IP],
  clusterDomain: 'cluster.local',
  resolvConf: '',
  cgroupsPerQOS: false,
  enforceNodeAllocatable: [],
  failSwapOn: false,
  makeIPTablesUtilChains: false,
  oomScoreAdj: 0,
  imageGCHighThresholdPercent: 100,
  evictionHard: { 'memory.available': '1Mi' },
  nodeStatusUpdateFrequency: '3s',
  volumePluginDir: '/run/plugins'
}

const POD_NETWORK = {
  cniVersion: '1.0.0',
  name: 'pods',
  plugins: [{ type: 'ptp', ipam: { type: 'host-local', subnet: POD_SUBNET, routes: [{ dst: '0.0.0.0/0' }] } }]
}

function containerd(folder: string): string {
  const runc = { runtime_type: 'io.containerd.runc.v2', base_runtime_spec: join(folder, 'spec.json') }
  const cri = {
    sandbox_image: PAUSE_IMAGE,
    restrict_oom_score_adj: true,
    disable_hugetlb_controller: true,
    cni: { bin_dir: CNI_PLUGINS, conf_dir: join(folder, 'cni') },
    containerd: { runtimes: { runc } }
  }
  return stringify({
    version: 2,
    root: join(folder, 'containerd'),
    disabled_plugins: ['io.containerd.internal.v1.opt'],
    plugins: { 'io.containerd.grpc.v1.cri': cri }
  })
}

function kubeconfig(token: string): object {
  const name = 'test'
  return {
    apiVersion: 'v1',
    kind: 'Config',
    'current-context': name,
    contexts: [{ name, context: { cluster: name, user: name } }],
    users: [{ name, user: { token } }],
    clusters: [{ name, cluster: { server: `https://${API_IP}`, 'certificate-authority': 'certs/apiserver.crt' } }]
  }
}

export async function writeConfig(folder: string): Promise<void> {
  const token = randomUUID()
  const files = {
    'tokens.csv': `${token},admin,1,system:masters\n`,
    kubeconfig: JSON.stringify(kubeconfig(token)),
    'kubelet.json': JSON.stringify(KUBELET),
    'containerd.toml': containerd(folder),
    'spec.json': JSON.stringify(await runtimeSpec(folder)),
    'cni/pods.conflist': JSON.stringify(POD_NETWORK)
  }
  await mkdir(join(folder, 'cni'))
  for (const [name, text] of Object.entries(files)) await writeFile(join(folder, name), text, { mode: 0o600 })
}
