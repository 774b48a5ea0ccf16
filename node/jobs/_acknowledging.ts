/** A program for `power-cut.system.test.ts`: real nodes change their state, and it prints what each step has promised. */
import { readdirSync, writeFileSync, writeSync } from 'node:fs'
import { join } from 'node:path'
import { patchConfigFile } from '../core/config/index.ts'
import { ACKNOWLEDGED } from '../core/disk/_disk-model.ts'
import { saveNetworkSecret, newSecret } from '../core/networks/networks.ts'
import { Journal } from '../workloads/base/journal.ts'
import { StateFile } from '../workloads/base/state-file.ts'
import { needs, TestNetwork } from './running/_network.ts'

const [dir = ''] = process.argv.slice(2)

function acknowledge(...paths: string[]): void {
  for (const path of paths) writeSync(1, `${ACKNOWLEDGED}${join(dir, path)}\n`)
}

patchConfigFile(join(dir, 'new/deep/config.json'), { region: 'eu' })
acknowledge('new/deep/config.json', 'new/deep/last-good/config.json')
saveNetworkSecret(join(dir, 'other'), 'lab', { secret: newSecret(), addresses: [] })
acknowledge('other/networks.json')
await new StateFile(join(dir, 'studies/a/study.json'), 'study').save({})
acknowledge('studies/a/study.json')
new Journal(join(dir, 'studies/a/journal')).append('{}')
acknowledge('studies/a/journal')

const started = Promise.withResolvers<void>()
const mayEnd = Promise.withResolvers<number>()
const program = async (): Promise<number> => {
  started.resolve()
  return await mayEnd.promise
}
const network = new TestNetwork(dir, { program, outputBytes: 100_000 }, {})
const anna = await network.start('anna', 'provider')
acknowledge('anna/identity.key', 'anna/last-good/identity.key')
const ben = await network.start('ben', 'requester')
const output = join(dir, 'results/of/today')
const { job } = await ben.submit(await network.submission(undefined, { needs: { ...needs, nodes: 1 }, output }))
acknowledge(`ben/jobs/${job}/env.json`, ...readdirSync(join(dir, 'ben/blobs')).map((name) => `ben/blobs/${name}`))
await started.promise
mayEnd.resolve(0)
await ben.wait(job)
acknowledge('results/of/today', 'results/of/today/anna/random.bin', 'results/of/today/log.txt')
anna.people.ban(ben.peer)
acknowledge('anna/people.json', 'anna/last-good/people.json')
anna.provider.pause()
acknowledge('anna/pause.json')

writeFileSync(join(dir, 'unsynced'), 'text')
acknowledge('unsynced')
await Promise.all([anna.close(), ben.close()])
process.exit(0)
