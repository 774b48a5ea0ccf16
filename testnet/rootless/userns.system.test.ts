import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import { testMirror } from '../../node/files/debian/_mirror.ts'
import { testRegistry } from '../../node/files/images/_registry.ts'
import { makeWheels, serveIndex } from '../../node/lease/environment/_index.ts'
import { toolsImage } from '../local/_images.ts'
import { TASKS_ON_ALL_NODES } from '../local/_unguessable.ts'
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
    await lab.write({ 'train.py': PROGRAM, 'late.py': TASKS_ON_ALL_NODES })
    const printed = await lab.ok('run', '-y', ...flags, '--output', 'out', '--', 'python', 'train.py')
    t.true(printed.includes(`runs in ${lab.place.project} net:`), printed)
    t.is(printed.includes(await output(['readlink', '/proc/self/ns/net'])), isShared)
    t.is(readFileSync(join(lab.place.project, 'out/lab/model.txt'), 'utf8'), 'trained')
    t.regex(await lab.ok('run', '-y', ...flags, '--', 'python', 'late.py'), /started before: False\n.*nodes: 1$/ms)
  })

test(`${NEEDS} the node of a user gives jobs requirements, Debian packages, volumes and images`, async (t) => {
  const site = siteOf(t)
  const index = await serveIndex(
    makeWheels(join(site.folder, 'wheels'), [{ name: 'small', version: '1.0', sizeBytes: 1 }])
  )
  const mirror = await testMirror([
    { name: 'greet', files: [{ path: './usr/bin/greet', content: '#!/bin/sh\necho apt\n', mode: 0o755 }] }
  ])
  const registry = await testRegistry()
  for (const server of [index, mirror, registry]) t.teardown(async () => await server.close())
  registry.push('test/tools:1', toolsImage('image'))
  const env = {
    ...index.settings,
    SWARM_SANDBOX: 'userns',
    SWARM_APT_MIRROR: mirror.url,
    SWARM_IMAGES: `on,${registry.host}`
  }
  const lab = await (await site.user('lab', { env })).start()
  const run = (...args: string[]) => lab.ok('run', '-y', '--volume', 'kept:/kept', ...args)
  await lab.write({
    'src/a.sh': 'python -c "import small; print(small.tag)" > /kept/a; greet >> /kept/a',
    'wanted.txt': 'small'
  })
  await run('--ray', 'none', '--requirements', 'wanted.txt', '--apt', 'greet', '--', 'sh', '-e', 'src/a.sh')
  const read = 'print(*open("/kept/a").read().split(), open("/etc/greeting").read())'
  t.regex(await run('--image', `${registry.host}/test/tools:1`, '--', 'python3', '-c', read), /py3-none-any apt image/)
})
