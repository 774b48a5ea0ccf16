/** Runs the examples with the code of `npm run example`. Several of them share a network, because it takes long to start. */
import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import test from 'ava'
import { NEEDS, PATIENT_FLAGS, test as it } from '../local/_stage.ts'
import type { Example } from './runner/definition.ts'
import { loadExample } from './runner/find.ts'
import { ExampleNetwork } from './runner/network.ts'
import { removeNetwork, runExample, startNetwork } from './runner/run.ts'

/**
 * Networks with their examples. Those that lose a provider have one of their own, and only `sharded` needs so much memory.
 * `large-model`, `serve`, `trl` and `fine-tune-service` have tests of their own, beside them and in `../local/vllm`.
 */
const SHARED: ReadonlyArray<{ network: Example['network']; names: readonly string[] }> = [
  { network: { providers: 3 }, names: ['train', 'torchrun', 'launchers', 'fine-tune'] },
  { network: { providers: 2, memoryMib: 2800 }, names: ['sharded', 'data'] },
  { network: { providers: 3 }, names: ['tune'] },
  { network: { providers: 2, memoryMib: 3000 }, names: ['ray-train'] }
]

const dir = mkdtempSync(join(tmpdir(), `swarm-examples-${process.pid}-`))
let running: ExampleNetwork | undefined
test.after.always(async () => {
  await running?.testnet.down()
  rmSync(dir, { recursive: true, force: true })
})

for (const [at, { network, names }] of SHARED.entries()) {
  const folder = join(dir, String(at))
  for (const name of names) {
    it(`${NEEDS} example ${name}`, async (t) => {
      t.timeout(1_800_000)
      running ??= await start(network, folder)
      const lines: string[] = []
      const report = await runExample({
        name,
        ...(await loadExample(name)),
        dir: join(dir, name),
        output: join(dir, 'output', name),
        runFlags: PATIENT_FLAGS,
        testnet: running.testnet,
        onEvent: (event) => void lines.push(`${event.kind}: ${event.text}`)
      })
      for (const { step, what } of report.checks) t.log(`${step}: ${what}`)
      t.true(report.ok, `${report.reason}\n${lines.slice(-40).join('\n')}`)
    })
  }

  it(`${NEEDS} after ${names.join(', ')}: nothing is left on this machine`, async (t) => {
    const ended = running as ExampleNetwork
    t.deepEqual(await removeNetwork(ended), [])
    running = undefined
  })
}

async function start(wanted: Example['network'], folder: string): Promise<ExampleNetwork> {
  const network = new ExampleNetwork(await startNetwork(wanted, folder), folder, folder)
  await network.rememberPeers()
  return network
}
