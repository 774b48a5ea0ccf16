import { mkdir } from 'node:fs/promises'
import { join } from 'node:path'
import { makeCertificate } from '../../node/network/p2p/websocket/_certificate.ts'
import { output, type Variables } from '../rootless/command.ts'
import { PUBLIC_IP } from './internet.ts'
import type { SlurmCluster } from './slurm/cluster.ts'

const WHEEL = `
import sys, zipfile
with zipfile.ZipFile(sys.argv[1] + '/answer-1-py3-none-any.whl', 'w') as wheel:
    wheel.writestr('answer.py', 'VALUE = 42')
    wheel.writestr('answer-1.dist-info/METADATA', 'Metadata-Version: 2.1\\nName: answer\\nVersion: 1\\n')
    wheel.writestr('answer-1.dist-info/WHEEL', 'Wheel-Version: 1.0\\nRoot-Is-Purelib: true\\nTag: py3-none-any\\n')
    wheel.writestr('answer-1.dist-info/RECORD', '')
`

/** Serves the package `answer` and the model `a/b` under a name that only the login node resolves. Returns the settings. */
export async function serveWeb({ site, outside, login }: SlurmCluster): Promise<Variables> {
  const { shared, folder } = site
  await mkdir(shared, { recursive: true })
  const { tlsCert } = makeCertificate(shared, 'web.test')
  await output(['python3', '-c', WHEEL, shared])
  await login.sh(`echo ${PUBLIC_IP} web.test >> /etc/hosts`)
  const main = `node_modules/.bin/node testnet/clusters/_web-main.ts ${shared} ${PUBLIC_IP}`
  await outside.sh(`cd ${join(folder, 'code')}; ${main} >/tmp/web.log 2>&1 &`)
  return {
    PIP_INDEX_URL: 'https://web.test/simple',
    PIP_CONFIG_FILE: '/dev/null',
    PIP_FIND_LINKS: '',
    PIP_EXTRA_INDEX_URL: '',
    // uv takes no certificate that is its own authority.
    PIP_TRUSTED_HOST: 'web.test',
    SSL_CERT_FILE: tlsCert,
    SWARM_MODEL_HUB: 'https://web.test'
  }
}
