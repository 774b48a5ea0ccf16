import * as fs from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import test from 'ava'
import { shareCode, sharedCodeDir } from './code.ts'

test('an edited clone gets a new copy, and the old one stays while allocations run', async (t) => {
  const root = fs.mkdtempSync(join(tmpdir(), 'swarm-slurm-code-'))
  t.teardown(() => fs.rmSync(root, { recursive: true }))
  for (const name of ['node', 'protocol', 'proto', 'node_modules']) fs.mkdirSync(join(root, name))
  const share = async (text: string, isInUse: boolean): Promise<string> => {
    fs.writeFileSync(join(root, 'package.json'), text)
    await shareCode({ root, isPackage: false }, root, async () => isInUse)
    for (const name of fs.readdirSync(join(root, 'code'))) fs.utimesSync(join(root, 'code', name), 0, 0)
    return join(await sharedCodeDir(root), 'package.json')
  }
  const first = await share('first', false)
  const second = await share('second', true)
  t.is(fs.readFileSync(first, 'utf8'), 'first')
  t.is(await share('second', false), second)
  t.is(fs.readFileSync(second, 'utf8'), 'second')
  t.false(fs.existsSync(first))
})
