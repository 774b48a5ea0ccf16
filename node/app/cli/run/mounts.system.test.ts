/** The mounts of task files on a real node, compared with what rsync makes of them, and the directories of results. */
import { execFileSync } from 'node:child_process'
import { existsSync, globSync, mkdirSync, readFileSync, symlinkSync, writeFileSync } from 'node:fs'
import { homedir } from 'node:os'
import { dirname, join } from 'node:path'
import test, { type ExecutionContext } from 'ava'
import { stringify } from 'yaml'
import { hostLayer, miniImage } from '../../../files/images/_mini-image.ts'
import { savedImages } from '../../../files/images/file/_saved.ts'
import { unavailableReason } from '../../../machine/privileged/_lab.ts'
import { ExitCode } from '../../command/exit-codes.ts'
import { makePlace, swarm } from '../_harness.ts'

const missing = existsSync('/usr/bin/rsync') ? await unavailableReason() : 'rsync: scripts/setup/test-programs.sh'
const it = missing ? test.serial.skip : test.serial
const NEEDS = missing ? ` [needs ${missing}]` : ''
const SMALL = ['-y', '--cpus', '1', '--memory', '300MB']
const SETTINGS = {
  SWARM_PROFILE: 'testnet',
  SWARM_NETWORK: 'mounts',
  SWARM_NAME: 'anna',
  SWARM_LISTEN: '/ip4/127.0.0.1/tcp/0',
  SWARM_MDNS: 'false',
  SWARM_MAP_PORTS: 'false',
  SWARM_PUBLIC_DHT: 'false',
  SWARM_MODEL_HUB: 'none',
  SWARM_CPUS: '1',
  SWARM_MEMORY_MIB: '1000',
  SWARM_MESH_PORTS: '54730-54749'
}

/** Prints each path below a directory with its link target, or its executable bit and content. */
const LIST = `import os, sys
os.chdir(sys.argv[1])
for path in sorted(os.path.join(top, name) for top, dirs, files in os.walk(".") for name in dirs + files):
    if os.path.islink(path): print(path, "->", os.readlink(path))
    elif os.path.isdir(path): print(path + "/")
    else: print(path, os.stat(path).st_mode & 0o100, open(path).read())`

async function startNode(t: ExecutionContext, settings: NodeJS.ProcessEnv = {}) {
  t.timeout(600_000)
  const place = makePlace(t)
  const env = { ...place.env, ...SETTINGS, HOME: homedir(), ...settings }
  const run = async (args: string[], expected = 0, cwd = place.workDir) => {
    const ended = await swarm(args, { cwd, env })
    t.is(ended.code, expected, ended.stdout + ended.stderr)
    return ended
  }
  t.teardown(async () => void (await swarm(['stop', '--force'], { cwd: place.workDir, env })))
  await run(['start', '--detach'])
  return { ...place, run }
}

function makeMount(dir: string): string {
  const mount = join(dir, 'mount')
  const place = (path: string): string => {
    mkdirSync(dirname(join(mount, path)), { recursive: true })
    return join(mount, path)
  }
  for (const path of ['rows.txt', 'changed.txt', 'moved.txt', 'lib/a', "-it's $here", '../outside/b'])
    writeFileSync(place(path), path)
  for (let count = 0; count < 30; count++)
    writeFileSync(place(`bin/${count}`), '', { mode: count < 25 ? 0o755 : 0o644 })
  for (const path of ['classes/empty one', '.hidden/a/b', '~', '../outside/empty']) mkdirSync(place(path))
  for (const [path, target] of [
    ['lib64', 'lib'],
    ['chain', 'lib64/a'],
    ['only/links', '../bin/0'],
    ['only-empty/link', '../classes/empty one'],
    ['odd name', "-it's $here"],
    ['out', '../outside'],
    ['../outside/inner', 'b']
  ] as const)
    symlinkSync(target, place(path))
  return mount
}

function listing(folder: string): string[] {
  return execFileSync('python3', ['-c', LIST, folder], { encoding: 'utf8' }).trimEnd().split('\n')
}

for (const sandbox of ['auto', 'process'])
  it(`a mount equals rsync's copy, and only its changes are results, in the sandbox ${sandbox}${NEEDS}`, async (t) => {
    const { dir, workDir, run } = await startNode(t, { SWARM_SANDBOX: sandbox })
    const mount = makeMount(dir)
    execFileSync('rsync', ['-a', '--copy-unsafe-links', `${mount}/`, join(dir, 'expected')])
    const expected = listing(join(dir, 'expected'))
    const image = join(dir, 'image.tar')
    if (sandbox === 'auto') {
      const layers = [hostLayer()]
      writeFileSync(image, savedImages('docker', [miniImage(layers, { config: { WorkingDir: '/app' } })], ['a:1']))
    }
    const script = [
      `python3 -c '${LIST}' in/data > inside.txt`,
      `python3 -c '${LIST}' ~/data > outside.txt`,
      'printf new > in/data/changed.txt',
      'printf new > in/data/lib64/added',
      'mv in/data/moved.txt in/data/renamed.txt',
      'test -w ~/data/changed.txt',
      './single'
    ]
    // The inner mount comes first, so the outer one's copy touches it.
    const mounts = {
      'in/data/lib': join(mount, 'lib'),
      'in/data': mount,
      '~/data': mount,
      single: join(mount, 'bin/0')
    }
    const sky = { file_mounts: mounts, run: script.join(' &&\n') }
    const dstack = {
      type: 'task',
      files: Object.entries(mounts).map(([to, from]) => `${from}:${to}`),
      commands: script
    }
    const rows: Array<[name: string, task: object, flags?: string[]]> = [
      ['sky', { ...sky, workdir: '.' }],
      ['setup', { ...sky, workdir: '.', setup: 'test -L in/data/lib64' }],
      ['dstack', dstack]
    ]
    if (sandbox === 'auto')
      rows.push(
        ['reused', { ...sky, workdir: '.', setup: 'test -L in/data/lib64' }],
        ['image', dstack, ['--image', image]]
      )
    for (const [name, task, flags = []] of rows) {
      writeFileSync(join(dir, 'task.yaml'), stringify(task))
      const { stdout, stderr } = await run(['run', join(dir, 'task.yaml'), ...SMALL, ...flags, '-o', join(dir, name)])
      t.notRegex(stderr, /empty director|executable/, name)
      t.regex(stderr, /lead out of the mount become copies of their targets: out$/m, name)
      t.is((stdout + stderr).includes('reusing the result'), name === 'reused', name)
      const result = join(dir, name, 'anna')
      for (const file of ['inside.txt', 'outside.txt'])
        t.deepEqual(readFileSync(join(result, file), 'utf8').trimEnd().split('\n'), expected, `${name}: ${file}`)
      t.deepEqual(globSync('*', { cwd: result }).sort(), ['in', 'inside.txt', 'outside.txt'], name)
      t.deepEqual(
        listing(join(result, 'in/data')),
        ['./changed.txt 0 new', './lib/', './lib/added 0 new', './renamed.txt 0 moved.txt'],
        name
      )
    }
    t.false(existsSync(join(workDir, 'in')))
  })

it(`later runs neither upload nor report the directories of run and job result${NEEDS}`, async (t) => {
  const { dir, workDir, run } = await startNode(t)
  const job = ['run', ...SMALL, '--ray', 'none']
  await run([...job, '--name', 'first', '-o', 'of-run', '--', 'echo 1 > model.pt'])
  mkdirSync(join(workDir, 'mine'))
  writeFileSync(join(workDir, 'mine/notes.txt'), '')
  for (const output of ['of-result', 'of-result', 'deep/er', 'swarm-results/again', 'mine', '../elsewhere'])
    await run(['job', 'result', 'first', '-o', output])
  await run(['job', 'result', 'first', '-o', join(workDir, 'from-afar')], 0, join(dir, 'elsewhere'))
  t.true(existsSync(join(workDir, 'of-result/anna-2/model.pt')))
  t.false(existsSync(join(dir, 'elsewhere/.gitignore')))
  for (const words of [
    ['job', 'result', 'first'],
    [...job, '--working-dir', '.']
  ]) {
    const program = words[0] === 'run' ? ['--', 'true'] : []
    t.regex((await run([...words, '-o', 'train.py', ...program], ExitCode.usage)).stderr, /train\.py is a file/)
  }
  const { stderr } = await run([...job, '-o', '../seen', '--', 'find . -name model.pt > $SWARM_OUTPUT/found'])
  t.notRegex(stderr, /left out/)
  t.is(readFileSync(join(dir, 'seen/anna/found'), 'utf8'), './mine/anna/model.pt\n')
})
