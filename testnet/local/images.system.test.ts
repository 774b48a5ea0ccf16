/** Jobs in container images, from a registry and from a file, on providers without Docker. */
import { type ChildProcess, execFileSync } from 'node:child_process'
import { existsSync, mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import test from 'ava'
import { STEP, writeBuilder } from '../../node/files/images/file/_builder.ts'
import { savedImages } from '../../node/files/images/file/_saved.ts'
import { hostLayer, layerOf, miniImage } from '../../node/files/images/_mini-image.ts'
import { LOGIN, PRIVATE_REGISTRY, REGISTRY, REGISTRY_ENV, toolsImage } from './_images.ts'
import type { NodePlan } from './plan.ts'
import { startServers } from './_servers.ts'
import { NEEDS, Stage, test as it } from './_stage.ts'

const IMAGE = `${REGISTRY}/test/tools:1`
/** Has a program in place of docker. */
const builders = mkdtempSync(join(tmpdir(), 'swarm-builders-'))
const env = { ...REGISTRY_ENV, PATH: `${builders}:${process.env['PATH']}` }
let stage: Stage
let registries: ChildProcess[] = []

test.before(async () => {
  if (NEEDS.includes(':')) return
  const prepare = async (nodes: readonly NodePlan[]): Promise<void> => {
    registries = await startServers({ nodes }, '_registry-main.ts', REGISTRY.split(':')[1]!)
  }
  stage = await Stage.up({ providers: 2, requesters: 1, seed: 73, env: () => env, prepare })
  writeBuilder(builders, 'docker', join(builders, 'saved.tar'))
  writeFileSync(join(builders, 'saved.tar'), savedImages('docker', [toolsImage('hello from a build')], ['built']))
})
test.afterEach.always(async () => {
  await (stage as Stage | undefined)?.cleanUp()
})
test.after.always(async () => {
  for (const registry of registries) registry.kill()
  await (stage as Stage | undefined)?.down()
  rmSync(builders, { recursive: true })
})

const run = async (...args: string[]) =>
  await stage.swarm(stage.requester, 'run', '--cpus', '1', '--memory', '800MB', '--output', stage.output(), ...args)

/** The plan's rows, the chosen provider first. */
async function planOf(...args: string[]) {
  const { code, stdout, stderr } = await run('--dry-run', '--json', '--image', ...args)
  if (code !== 0) throw new Error(stderr)
  return (JSON.parse(stdout) as { plan: Array<{ peer: string; imageBytes?: number }> }).plan
}

it(`${NEEDS} the own program of an image runs without a command, and the provider that then has the image comes first`, async (t) => {
  const [first, second] = await planOf(IMAGE)
  t.true((first?.imageBytes ?? 0) > 1e6 && first?.imageBytes === second?.imageBytes)
  const { code, stdout, stderr } = await run('--image', IMAGE)
  t.is(code, 0, stderr)
  t.regex(stdout, /entered\n.*hello from the registry/)
  t.regex(stderr, /image 127\.0\.0\.1:8096\/test\/tools:1, .* sha256:[0-9a-f]+/)
  const [has, lacks] = await planOf(IMAGE)
  t.is(has?.imageBytes, undefined)
  t.is(lacks?.imageBytes, first?.imageBytes)
})

it(`${NEEDS} a program of the folder runs in the image as with Docker, and its files come back`, async (t) => {
  const folder = stage.folder(
    `import os, sys
print(os.getcwd(), os.environ["FLAVOUR"], open("/etc/greeting").read(), flush=True)
import swarm
open("/work/made.tmp", "w").write("made inside")
os.rename("/work/made.tmp", "made.txt")
sys.exit(3)
`
  )
  const output = stage.output()
  const { code, stdout, stderr } = await stage.swarm(
    stage.requester,
    ...['run', '--image', IMAGE, '--cpus', '1', '--memory', '800MB', '--output', output, '--working-dir', folder],
    ...['--', 'python3', 'main.py']
  )
  t.is(code, 3, stderr)
  t.regex(stdout, new RegExp(`entered\n.*${folder} plain hello from the registry`))
  const provider = stage.providers.find(({ name }) => existsSync(join(output, name)))
  t.is(readFileSync(join(output, provider?.name ?? '', 'made.txt'), 'utf8'), 'made inside')
})

/** Prints what it sees, and saves files beside itself and elsewhere. */
const TOOL = `import os, sys
read = lambda path: open(path).read()
print("args", *sys.argv[1:], "in", os.getcwd(), "as root" if os.getuid() == 0 else "as a user")
print("sees", *map(read, ["weights", "/data/table", "/work/own", "/ray/own", "/swarm/own", "/sent/own"]))
print("data", *sorted(os.path.join(folder, name) for folder, _, names in os.walk("/data") for name in names if name[0] != "."))
import swarm
for path in "near", "/app/far", "/elsewhere", "/tmp/target", os.environ["SWARM_OUTPUT"] + "/output": open(path, "w").write(path)
os.symlink("/tmp/target", "link")
`

it(`${NEEDS} an image keeps its own files, its relative entry point works, and what it saves in its WORKDIR comes back`, async (t) => {
  const own = ['app/weights', 'data/table', 'work/own', 'ray/own', 'swarm/own', 'sent/own']
  const layer = layerOf({ 'app/main.py': TOOL, ...Object.fromEntries(own.map((path) => [path, path])) })
  const config = { Entrypoint: ['python3', 'main.py'], WorkingDir: '/app' }
  const image = join(stage.dir, 'tool.tar')
  writeFileSync(image, savedImages('docker', [miniImage([hostLayer(), layer], { config })], ['tool:1']))
  const upload = ['--working-dir', stage.folder('print("the uploaded main.py")'), '--', '--size', '3']
  const accept = ['--no-in-place', '--accept-loss']
  for (const [words, start] of [
    [[], 'args in /app as a user'],
    [upload, 'args --size 3 in /work as a user']
  ] as const) {
    const output = stage.output()
    const flags = ['--memory', '800MB', '--output', output, '--image', image, '--data', `set=${stage.folder('pass')}`]
    const { code, stdout, stderr } = await stage.swarm(stage.requester, 'run', ...accept, ...flags, ...words)
    t.is(code, 0, stdout + stderr)
    for (const line of [start, `sees ${own.join(' ')}`, 'data /data/set/main.py /data/table'])
      t.true(stdout.includes(`${line}\n`), stdout)
    const result = join(output, readdirSync(output).find((name) => name !== 'log.txt') ?? '')
    t.deepEqual(readdirSync(result).sort(), ['far', 'link', 'near', 'output', 'swarm-lost.txt'])
    t.is(readFileSync(join(result, 'link'), 'utf8'), '/tmp/target')
    t.regex(stderr, /incomplete result: .*\/elsewhere: written outside/)
    t.regex(stderr, /written outside the results: \S+ \/elsewhere \(10 B\)\n/)
    t.is(stderr.includes("uploaded files hide the image's own /app/main.py\n"), words.length > 0, stderr)
  }
})

/** Rewrites a file in its WORKDIR twice a second, and keeps another one open. It ends if it finds the first. */
const TRAINER = `import itertools, os, sys, time
if os.path.exists("state"): sys.exit(print("found", repr(open("state").read()), "in", os.getcwd()))
rows = open("rows.csv", "w")
print("step", file=rows, flush=True)
for step in itertools.count(1):
    with open("state", "w") as file:
        file.write(f"{step} "); file.flush(); time.sleep(0.1); file.write("whole")
    time.sleep(0.4)
`

it(`${NEEDS} a checkpoint in the WORKDIR of an image is there after its provider is replaced`, async (t) => {
  const { requester } = stage
  const config = { Entrypoint: ['python3', 'main.py'], WorkingDir: '/app' }
  const image = join(stage.dir, 'trainer.tar')
  const layers = [hostLayer(), layerOf({ 'app/main.py': TRAINER })]
  writeFileSync(image, savedImages('docker', [miniImage(layers, { config })], ['trainer:1']))
  const flags = ['--min-nodes', '1', '--memory', '800MB', '--output', stage.output(), '--image', image]
  const running = stage.start(requester, ['run', ...flags])
  const job = await running.job()
  await running.waitFor('stderr', /the program runs on/)
  const [{ name = '' } = {}] = (await stage.view(requester, job)).members
  await stage.waitForJobEvent(stage.providers.find((provider) => provider.name === name)!, job, 'saving:saved')
  const replaced = await stage.swarm(requester, 'job', 'replace', job, name, '--now')
  t.is(replaced.code, 0, replaced.stderr)
  await running.waitFor('stdout', /found .*\n|from the beginning|none of its files/)
  t.regex(running.stdout, /found '\d+ whole' in \/app\n/)
  t.is((await running.ended).code, 0)
})

it(`${NEEDS} the entry point of an image gets each piece of a map, and never the worker`, async (t) => {
  const main = 'import sys\nprint("got", *sys.argv[1:])\nopen(f"/app/size-{sys.argv[2]}", "w").write("saved")\n'
  const config = { Entrypoint: ['python3', 'main.py'], WorkingDir: '/app' }
  const image = join(stage.dir, 'pieces.tar')
  const layers = [hostLayer(), layerOf({ 'app/main.py': main })]
  writeFileSync(image, savedImages('docker', [miniImage(layers, { config })], ['pieces:1']))
  const output = stage.output()
  const args = ['map', '--memory', '800MB', '--output', output, '--image', image, '1..2', '--', '--size', '{}']
  const { code, stdout, stderr } = await stage.start(stage.requester, args, stage.folder('')).ended
  t.is(code, 0, stderr)
  t.is(stdout, 'got --size 1\ngot --size 2\n')
  const saved = readdirSync(output, { recursive: true }).flatMap((path) => /size-\d$/.exec(String(path)) ?? [])
  t.deepEqual(saved.sort(), ['size-1', 'size-2'])
})

it(`${NEEDS} a piece finds the image as it was sent, and what is not returned fails the map`, async (t) => {
  const main = `import os, sys
for folder in ('/output', '/app/plots'): os.makedirs(folder, exist_ok=True)
for path in ('/app/rows', '/app/own', '/output/lost', f'/tmp/own-{sys.argv[1]}', os.path.expanduser(f'~/own-{sys.argv[1]}')):
    with open(path, 'a') as file: file.write(sys.argv[1])
print(open('/app/rows').read(), open('/app/own').read())
`
  const config = { Entrypoint: ['python3', 'main.py'], WorkingDir: '/app' }
  const image = join(stage.dir, 'appends.tar')
  const layers = [hostLayer(), layerOf({ 'app/main.py': main, 'app/own': 'own', 'tmp/own-0': 'of the image' })]
  writeFileSync(image, savedImages('docker', [miniImage(layers, { config })], ['appends:1']))
  const output = stage.output()
  const flags = ['--name', 'appends', '--memory', '800MB', '--output', output, '--image', image]
  const args = ['map', ...flags, '1..3', '--', '{}']
  const { code, stdout, stderr } = await stage.start(stage.requester, args, stage.folder('')).ended
  t.is(code, 125, stderr)
  t.is(stdout, [1, 2, 3].map((number) => `${number} own${number}\n`).join(''))
  t.regex(stderr, /incomplete result: .*such as \/output\/lost:/)
  for (const area of ['swarm-home', 'swarm-tmp'])
    t.deepEqual(readdirSync(join(output, 'files', area)).sort(), ['own-1', 'own-2', 'own-3'])
})

it(`${NEEDS} an image file goes from the requester to the members of a job, which all get the same`, async (t) => {
  const file = join(stage.dir, 'saved.tar')
  writeFileSync(file, savedImages('docker', [toolsImage('hello from a file')], ['mine:1']))
  const { code, stdout, stderr } = await run('--image', file, '--nodes', '2', '--per-node')
  t.is(code, 0, stderr)
  t.is(stdout.match(/hello from a file/g)?.length, 2, stdout)
})

it(`${NEEDS} launchers learn of the other provider although the image replaces PYTHONPATH`, async (t) => {
  const version = execFileSync('/usr/bin/python3', ['-V'], { encoding: 'utf8' }).match(/3\.\d+/)?.[0]
  const launcher = 'import sys; print("got", *sys.argv[1:])'
  const layer = layerOf({
    'usr/lib/python3/dist-packages/a.py': '',
    'usr/bin/accelerate': `#!/usr/bin/python3\n${launcher}`,
    'app/.venv/pyvenv.cfg': 'home = /usr/bin\ninclude-system-site-packages = false\n',
    'app/.venv/CACHEDIR.TAG': 'Signature: 8a477f597d28d172789f06886806bc55',
    [`app/.venv/lib/python${version}/site-packages/a.py`]: '',
    'app/.venv/bin/python': { type: '2', target: '/usr/bin/python3' },
    'app/.venv/bin/deepspeed': `#!/app/.venv/bin/python\n${launcher}`,
    'opt/conda/lib/python3.10/site-packages/a.py': ''
  })
  const script = 'export PYTHONPATH=/app; accelerate launch train.py && .venv/bin/deepspeed train.py'
  const config = { Cmd: ['sh', '-c', script], WorkingDir: '/app' }
  const file = join(stage.dir, 'launchers.tar')
  writeFileSync(file, savedImages('docker', [miniImage([hostLayer(), layer], { config })], ['launchers:1']))
  const { code, stderr, stdout } = await run('--image', file, '--nodes', '2', '--per-node', '--json')
  t.is(code, 0, stderr)
  for (const rank of [0, 1]) {
    t.regex(stderr, new RegExp(`got launch --machine_rank ${rank} .* --num_machines 2 `))
    t.regex(stderr, new RegExp(`got --no_ssh .* --node_rank ${rank} `))
  }
  for (const provider of JSON.parse(stdout).result.providers) t.deepEqual(readdirSync(provider.folder), [])
})

it(`${NEEDS} the Dockerfile of a folder is built on the requester's machine, which shows how far it is`, async (t) => {
  const folder = stage.folder('')
  writeFileSync(join(folder, 'Dockerfile'), 'FROM x')
  const { code, stdout, stderr } = await run('--image', folder)
  t.is(code, 0, stderr)
  t.regex(stdout, /hello from a build/)
  t.true(stderr.includes(`building: ${STEP}`), stderr)
})

it(`${NEEDS} a private image is read with the login of its user, whose node passes it on to the provider`, async (t) => {
  const image = `${PRIVATE_REGISTRY}/test/secret:1`
  const without = await run('--image', image)
  t.is(without.code, 2)
  t.regex(without.stderr, /or is private: .*`docker login 127\.0\.0\.1:8097`/)
  const auth = Buffer.from(`${LOGIN.username}:${LOGIN.password}`).toString('base64')
  const file = join(stage.dir, 'auth.json')
  writeFileSync(file, JSON.stringify({ auths: { [PRIVATE_REGISTRY]: { auth } } }))
  const args = ['run', '--cpus', '1', '--memory', '800MB', '--output', stage.output(), '--image', image]
  const { code, stdout, stderr } = await stage.start(stage.requester, args, stage.dir, { REGISTRY_AUTH_FILE: file })
    .ended
  t.is(code, 0, stderr)
  t.regex(stdout, /hello from the private registry/)
  t.regex(stderr, /the image is private, and the providers of this job can read all of it/)
})

it(`${NEEDS} a wrong name and what an image cannot be combined with are refused before a provider is asked`, async (t) => {
  const asked = () => stage.history(stage.requester).filter(({ event }) => event === 'job:offered').length
  const before = asked()
  for (const [args, message] of [
    [['--image', `${REGISTRY}/test/tools:2`], /tools:2 does not exist.* use .*tools:1/],
    [['--image', `${REGISTRY}/test/Tools`], /must be lowercase/],
    [['--image', './missing.tar'], /missing\.tar/],
    [['--image', IMAGE, '--python', '3.12'], /--python cannot be combined with --image/]
  ] as const) {
    const { code, stderr } = await run(...args)
    t.is(code, 2, stderr)
    t.regex(stderr, message)
  }
  t.is(asked(), before)
})

it(`${NEEDS} a program that the image lacks costs nothing, and is looked for at one provider alone`, async (t) => {
  const image = ['--image', `${REGISTRY}/test/plain:1`, '--working-dir', stage.folder('pass')]
  const { code, stderr } = await run(...image, '--', 'ffmpeg', '-version')
  t.is(code, 122, stderr)
  t.regex(stderr, /image has no program ffmpeg/)
  t.notRegex(stderr, /attempt 2|receipts/)
})

it(`${NEEDS} its requester gets into the image with a shell and with copies, although it has no program python`, async (t) => {
  const { requester } = stage
  const args = ['--memory', '800MB', '--output', stage.output(), '--working-dir', stage.folder('pass')]
  const running = stage.start(requester, ['run', '--image', IMAGE, ...args, '--', 'sleep', '600'])
  const job = await running.job()
  await stage.waitForJobEvent(requester, job, 'job:started')
  const look = await stage.swarm(requester, 'job', 'exec', job, '--', 'sh', '-c', 'cat /etc/greeting; pwd; id -un')
  t.is(look.stdout, `hello from the registry\n${args.at(-1)}\njob\n`, look.stderr)
  const copy = join(stage.dir, 'greeting')
  const { code, stderr } = await stage.swarm(requester, 'job', 'copy', `${job}:/etc/greeting`, copy)
  t.is(code, 0, stderr)
  t.is(readFileSync(copy, 'utf8'), 'hello from the registry\n')
  await stage.swarm(requester, 'job', 'stop', job)
  await running.ended
  await stage.expectNothingLeft(t)
})

it(`${NEEDS} an owner can switch images off while the node runs`, async (t) => {
  const [provider] = stage.providers
  t.is((await stage.swarm(provider!, 'provider', 'set', '--images', 'off')).code, 0)
  t.deepEqual(
    (await planOf(IMAGE)).map(({ peer }) => peer),
    [stage.peerOf(stage.providers[1]!)]
  )
  t.regex((await stage.swarm(provider!, 'provider')).stdout, /images\s+none; .*--images off/)
  t.is((await stage.swarm(provider!, 'provider', 'set', '--images', REGISTRY_ENV.SWARM_IMAGES)).code, 0)
  t.is((await planOf(IMAGE)).length, 2)
})
