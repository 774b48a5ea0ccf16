/** The pages about interactive work. A small package takes the place of JupyterLab. */
import { spawnSync } from 'node:child_process'
import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import test from 'ava'
import { TIMEOUT_MS } from '../../../testnet/local/_running.ts'
import { PATIENT_FLAGS } from '../../../testnet/local/_stage.ts'
import { makeIndex } from '../../../testnet/local/_wheels.ts'
import { until } from '../../../testnet/local/process.ts'
import { pagesOn, type Reader } from '../_reader.ts'

const LAB = `
import http.server, sys
if __name__ == "__main__":
    settings = dict(word[2:].split("=", 1) for word in sys.argv[1:])
    address = settings["ServerApp.ip"], int(settings["ServerApp.port"])
    http.server.HTTPServer(address, http.server.SimpleHTTPRequestHandler).serve_forever()
`

const folder = mkdtempSync(join(tmpdir(), 'swarm-dev-pages-'))
let index: Record<string, string> | undefined
test.after.always(() => rmSync(folder, { recursive: true, force: true }))

const page = pagesOn({
  memoryMib: 3000,
  missing: spawnSync('ssh', ['-V']).status === 0 ? '' : ' [needs ssh]',
  env: () => {
    index ??= makeIndex(join(folder, 'wheels'), [{ name: 'jupyterlab', version: '4.7.0', text: LAB }])
    return { ...index, SWARM_ENVIRONMENTS_DIR: join(folder, 'environments') }
  }
})

const untilPrints =
  (command: string, text: string) =>
  async ({ at }: Reader) =>
    await until(
      `${command} to print ${text}`,
      async () => (await at().type(command)).output.includes(text) || undefined,
      TIMEOUT_MS
    )

const patient = (command: string) => ({ [command]: command.replace(/^swarm \w+/, `$& ${PATIENT_FLAGS.join(' ')}`) })

page('docs/guides/dev.md', { replace: { ...patient('swarm dev -- python'), ...patient('swarm notebook --detach') } })

page('docs/guides/debugging.md', {
  prepare: ({ at }) => at().save('~/.ssh/config', ''),
  before: {
    '--name crash': ({ at }) => at().run('swarm job stop train'),
    'exec crash': untilPrints('swarm job list', 'sandbox kept')
  },
  after: ({ at }) => at('anna').run('swarm provider set --attach'),
  // ssh does not look for its config in $HOME.
  replace: { 'ssh train.swarm': 'ssh -F ~/.ssh/config train.swarm' }
})
