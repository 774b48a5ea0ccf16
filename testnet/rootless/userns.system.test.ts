import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import { limited } from './_limited.ts'
import { NEEDS, siteOf, test } from './_test.ts'
import { output } from './command.ts'

const PROGRAM = `import os, ray
task = ray.remote(lambda: os.readlink("/proc/self/ns/net"))
print("runs in", os.getcwd(), ray.get(task.remote()))
open("model.txt", "w").write("trained")
`

const PLACES = [
  { title: 'in a network of its own', before: [], flags: [], isShared: false },
  { title: 'with internet access', before: [], flags: ['--egress', 'internet'], isShared: true },
  { title: 'where network namespaces are forbidden', before: limited('net', 0), flags: [], isShared: true }
]

for (const { title, before, flags, isShared } of PLACES)
  test(`${NEEDS} the node of a user runs a Ray job ${title}`, async (t) => {
    const lab = await siteOf(t).user('lab', { env: { SWARM_SANDBOX: 'auto' } })
    await output(lab.command([...before, 'swarm', 'start', '--detach', ...flags]))
    await lab.write({ 'train.py': PROGRAM })
    const printed = await lab.ok('run', '-y', ...flags, '--output', 'out', '--', 'python', 'train.py')
    t.regex(printed, /runs in \/work net:/)
    t.is(printed.includes(await output(['readlink', '/proc/self/ns/net'])), isShared)
    t.is(readFileSync(join(lab.place.project, 'out/model.txt'), 'utf8'), 'trained')
  })
