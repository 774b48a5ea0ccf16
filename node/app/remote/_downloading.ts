/** A program for `power-cut.system.test.ts`: it downloads a result, and prints what the host may then delete. */
import { writeSync } from 'node:fs'
import { join } from 'node:path'
import { ACKNOWLEDGED } from '../../core/disk/_disk-model.ts'
import { entriesBelow } from './entries.ts'
import { type FileToSend, joinFiles } from './joined-files.ts'
import { Results } from './results.ts'

const [dir = '', source = ''] = process.argv.slice(2)
const output = join(dir, 'swarm-results/of/today')
const entries = await entriesBelow(source)
let folder = ''
const link = {
  root: '/host',
  call: async <T>(_: string, path: string) => (path.startsWith('/earlier') ? [] : entries) as T,
  read: async (_: string, __: string, files?: unknown) =>
    joinFiles(JSON.parse(String(files).replaceAll(folder, source)) as FileToSend[])
}
const results = new Results(link, join(dir, 'records'), { note: () => {}, warn: () => {} })
folder = await results.hostFolder(output)
await results.download(folder)
for (const { path } of entries) writeSync(1, `${ACKNOWLEDGED}${join(output, path)}\n`)
