/** The guides about a job's software. Wheels are real; the conda channel, Debian mirror and registry are stand-ins. */
import { join } from 'node:path'
import { downloadWheels, indexOf } from '../../../node/lease/environment/_downloads.ts'
import { findEnvironment } from '../../../node/lease/environment/environment.ts'
import { RATTLER } from '../../../node/lease/environment/standalone.ts'
import { makeChannel, pythonPackages } from '../../../testnet/local/_conda.ts'
import { REGISTRY, REGISTRY_ENV } from '../../../testnet/local/_images.ts'
import { startServers } from '../../../testnet/local/_servers.ts'
import { pagesOn, type Reader } from '../_reader.ts'

const CONDA_PORT = '8095'
const APT_PORT = '8098'

const page = pagesOn({
  env: () => ({
    ...REGISTRY_ENV,
    SWARM_CONDA_MIRROR: `http://127.0.0.1:${CONDA_PORT}`,
    SWARM_APT_MIRROR: `http://127.0.0.1:${APT_PORT}`
  }),
  prepare: async (nodes, dir) => {
    const index = indexOf(await downloadWheels('humanize==4.12.3\ntqdm==4.67.1', RATTLER))
    for (const { env } of nodes) Object.assign(env, index, { SWARM_ENVIRONMENTS_DIR: join(dir, 'environments') })
  }
})

async function serve({ t, stage }: Reader, main: string, ...args: string[]): Promise<void> {
  for (const server of await startServers(stage.testnet, main, ...args)) t.teardown(() => void server.kill())
}

page('docs/guides/environments.md', {
  prepare: (reader) => serve(reader, '_mirror-main.ts', APT_PORT),
  replace: { ffmpeg: 'greet' }
})

page('docs/guides/conda.md', {
  prepare: async (reader) => {
    const channel = join(reader.stage.dir, 'channel')
    const { pythonMinor } = (await findEnvironment())!
    makeChannel(channel, [
      ...pythonPackages(pythonMinor),
      { name: 'ffmpeg', version: '7', files: { 'bin/ffmpeg': '' } }
    ])
    await serve(reader, '_folder-main.ts', CONDA_PORT, channel)
  }
})

page('docs/guides/setup.md')

page('docs/guides/images.md', {
  prepare: (reader) => serve(reader, '_registry-main.ts', REGISTRY.split(':')[1]!),
  replace: { 'python:3.12': `${REGISTRY}/test/plain:1` }
})
