/** Runs the packer below a root, as in the process sandbox. */
import { execFileSync } from 'node:child_process'
import { mkdtempSync, readdirSync, readFileSync, readlinkSync, realpathSync, rmSync, symlinkSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join, relative } from 'node:path'
import test, { type ExecutionContext } from 'ava'
import { SWARM_PACKAGE } from '../sandbox/spec.ts'
import { packerSpec, type PackOutputOptions } from './pack-output.ts'

const PRELUDE = `
import os, socket, sys
root = os.environ["SWARM_ROOT"]
os.chdir(root)
for folder in "ray/output", "sent", "work", "tmp", "dev/shm", os.environ["HOME"]: os.makedirs(folder, exist_ok=True)
def write(name, text="x"):
    name = os.path.expanduser(name)
    os.makedirs(os.path.dirname(name), exist_ok=True)
    with open(name, "w") as file: file.write(text)
def link(target, name): os.symlink(os.path.expanduser(target), os.path.expanduser(name))
`

type Options = (root: string) => Partial<PackOutputOptions>
const inPlace: Options = (root) => ({ returnsOutside: true, home: `${root}/ray/home` })

/** The files and links that `tar` finds in the result of a script, and the list that follows them. */
function resultOf(t: ExecutionContext, script: string, optionsOf: Options = () => ({})) {
  const root = realpathSync(mkdtempSync(join(tmpdir(), 'swarm-pack-')))
  t.teardown(() => rmSync(root, { recursive: true }))
  const options = { maxBytes: 1e9, ...optionsOf(root) }
  const env = { ...process.env, SWARM_ROOT: root, HOME: options.home ?? `${root}/ray`, PYTHONPATH: SWARM_PACKAGE }
  execFileSync('python3', ['-S', '-B', '-c', PRELUDE + script], { env })
  symlinkSync(SWARM_PACKAGE, `${root}/swarm`)
  const archive = execFileSync('python3', ['-B', ...packerSpec('python3', options, root).argv.slice(1)], { env })
  const result = mkdtempSync(`${root}/result-`)
  execFileSync('tar', ['--extract', '--directory', result], { input: archive, stdio: 'pipe' })
  const entries = readdirSync(result, { recursive: true, withFileTypes: true })
  const files: Record<string, string> = {}
  for (const entry of entries) {
    const file = join(entry.parentPath, entry.name)
    if (entry.isSymbolicLink()) files[relative(result, file)] = `-> ${readlinkSync(file)}`
    else if (entry.isFile()) files[relative(result, file)] = readFileSync(file, 'utf8').replaceAll(root, '')
    else if (readdirSync(file).length === 0) files[`${relative(result, file)}/`] = ''
  }
  const trailer = archive.subarray(archive.lastIndexOf(0) + 1).toString()
  return { files, named: trailer === '' ? [] : JSON.parse(trailer).writtenOutside }
}

const CACHES = `
for name in ".cache/pip/a", ".triton/cache/a", ".nv/ComputeCache/a", ".keras/datasets/a", ".vscode-server/bin/a", ".swarm-mounted": write(f"~/{name}")
for name in "torchinductor_job/a", "ray/session_1/a", "torchelastic_x1/a", ".swarm-debug/a", "swarm-hostfile-abcd_123": write(f"tmp/{name}")
write("tmp/.tmp/tmpabcd_123/_remote_module_non_scriptable.py")
for name in ".config/wandb/settings", ".keras/keras.json", ".python_history", ".netrc", ".local/bin/tool", "env/pyvenv.cfg": write(f"~/{name}")
for name in "tmpx1_2ab9z.json", "tmpx1_2ab9zwandb-media/a", "tmp.aB3dE6gH9j", "pip-unpack-ab12_x9z/a.whl", "uv-0a1b.lock": write(f"tmp/.tmp/{name}")
write("~/build/CACHEDIR.TAG", "Signature: 8a477f597d28d172789f06886806bc55"); write("~/code/__pycache__/a.pyc")
os.makedirs("tmp/empty/folder"); os.mkfifo("tmp/pipe")
`

test('what a program wrote to its home and to /tmp is named by its top, and adds no file', (t) => {
  const script = `
write("work/model"); write("~/logdir/a/b", "12345"); write("~/logdir/c", "67"); write("~/.tool/runs.db", "123")
write("tmp/export/weights", "1234"); write("tmp/two\\nlines")
write("tmp/ray/session_1/log"); write("tmp/ray/tune/model", "12")`
  t.deepEqual(resultOf(t, script), {
    files: { model: 'x' },
    named: [
      { path: '~/logdir', files: 2, sizeBytes: 7 },
      { path: '/tmp/export', files: 1, sizeBytes: 4 },
      { path: '~/.tool', files: 1, sizeBytes: 3 },
      { path: '/tmp/ray', files: 1, sizeBytes: 2 },
      { path: '/tmp/two\\nlines', files: 1, sizeBytes: 1 }
    ]
  })
})

test("caches, settings, locks, Swarm's own files and what has returned are not named", (t) => {
  const script = `${CACHES}
for name in "t/session/log", "token", "conda/bin/python", ".lead-files", ".ray-copies/a", ".setup-tmp/a": write(f"~/{name}")
write("~/.config/matplotlib/rc"); write("~/.bash_history"); write("tmp/data.lock", "")
write("~/output/a"); write("~/ray_results/run/b")
write("tmp/run/c"); link(root + "/tmp/run", "work/run"); write("~/d"); link("~/d", "work/d")`
  t.deepEqual(resultOf(t, script), { files: { a: 'x', 'ray_results/run/b': 'x', 'run/c': 'x', d: 'x' }, named: [] })
})

test('a home that is the working directory, or lies outside of the root, is not looked at', (t) => {
  t.deepEqual(
    resultOf(t, 'write("~/a")', (root) => ({ home: `${root}/work` })),
    { files: { a: 'x' }, named: [] }
  )
  const home = mkdtempSync(join(tmpdir(), 'swarm-home-'))
  t.teardown(() => rmSync(home, { recursive: true }))
  t.deepEqual(resultOf(t, 'write("~/a")', () => ({ home })).named, [])
})

test('what the preparation wrote counts only if the program changes it', (t) => {
  const script = `
write("~/tool/bin"); write("tmp/rows", "old"); link(root + "/work", "~/venv")
from _swarm_files import outside; outside.mark_prepared()
write("tmp/rows", "newer")`
  t.deepEqual(resultOf(t, script).named, [{ path: '/tmp/rows', files: 1, sizeBytes: 5 }])
  t.deepEqual(resultOf(t, script, inPlace).files, { 'swarm-tmp/rows': 'newer' })
})

test('with --in-place, the home and /tmp return without their caches', (t) => {
  const script = `${CACHES}
write("~/runs/3/model", "m"); link("3", "~/runs/latest"); link("~/runs/3/model", "~/best"); write("~/.tool/db", "d")
write("~/output/a", "a"); write("tmp/done", ""); write("tmp/tmp_run_001/a"); write("~/ray_results/run/b", "b"); write("work/swarm-home/own", "o")
write("work/ray_results/own", "r")`
  const { files, named } = resultOf(t, script, inPlace)
  delete files['swarm-home/runs/latest/model']
  t.deepEqual(named, [])
  t.deepEqual(files, {
    'swarm-home/runs/3/model': 'm',
    'swarm-home/runs/latest': '-> 3',
    'swarm-home/best': '-> runs/3/model',
    'swarm-home/.tool/db': 'd',
    'swarm-home/output/a': 'a',
    'swarm-tmp/done': '',
    'swarm-tmp/tmp_run_001/a': 'x',
    'ray_results/run/b': 'b',
    'program-ray_results/own': 'r',
    'program-swarm-home/own': 'o'
  })
})

test("where the user's home cannot be mounted, the sandbox's own returns in its place", (t) => {
  const script = `${CACHES}\nwrite("~/runs/model"); write("~/token"); write("~/t/session/log")`
  t.deepEqual(resultOf(t, script, () => ({ returnsOutside: true })).files, { 'swarm-home/runs/model': 'x' })
})

test('the home gets only the room that is left, and the rest is named', (t) => {
  const script = 'write("~/data/large", "a" * 60_000); write("tmp/small"); write("work/model", "b" * 70_000)'
  const { files } = resultOf(t, script, (root) => ({ ...inPlace(root), maxBytes: 100_000 }))
  t.is(files['model']?.length, 70_000)
  t.is(files['swarm-tmp/small'], 'x')
  t.regex(files['swarm-lost.txt'] ?? '', /^~\/data: .*result limit/)
})

test('no file in /tmp is dropped for its name, and only known tools lose their hidden files', (t) => {
  const script = `${CACHES}
for name in "tmp/tmpfeatures.npy", "tmp/poetry.lock", "tmp/.tmp/named/a", "~/.cache/runs/model", "~/.config/tool/best": write(name)`
  t.deepEqual(Object.keys(resultOf(t, script, inPlace).files).sort(), [
    'swarm-home/.cache/runs/model',
    'swarm-home/.config/tool/best',
    'swarm-tmp/named/a',
    'swarm-tmp/poetry.lock',
    'swarm-tmp/tmpfeatures.npy'
  ])
})

test('hidden files of the home take no room from others, and are not counted as lost', (t) => {
  const script = 'write("~/.cache/runs/large", "a" * 60_000); write("tmp/model", "b" * 70_000)'
  const { files } = resultOf(t, script, (root) => ({ ...inPlace(root), maxBytes: 100_000 }))
  t.is(files['swarm-tmp/model']?.length, 70_000)
  t.regex(files['swarm-left-behind.txt'] ?? '', /^~\/\.cache: .*result limit/)
  t.false('swarm-lost.txt' in files)
})

for (const parent of ['tmp', 'ray/home'])
  test(`a project below ${parent} returns once, and links to its local path stay links`, (t) => {
    // The copy stands for the second mount.
    const script = `
project = root + "/${parent}/code/project"
for folder in "work", project: write(folder + "/runs/model")
link(project + "/runs/model", "work/best"); link(project + "/later", "work/next")`
    const files = { 'runs/model': 'x', best: '-> runs/model', next: '-> later' }
    for (const optionsOf of [inPlace, () => ({})])
      t.deepEqual(
        resultOf(t, script, (root) => ({ ...optionsOf(root), projectPath: `${root}/${parent}/code/project` })),
        { files, named: [] }
      )
  })

test("a tracker's links into the home leave the result complete", (t) => {
  const script = `
write("~/.cache/wandb/core.log", "log"); os.mkdir("work/wandb")
link("~/.cache/wandb/core.log", "work/wandb/core.log"); link("~/.cache/wandb/gone.log", "work/wandb/gone.log")`
  t.deepEqual(resultOf(t, script, inPlace).files, {
    'wandb/core.log': 'log',
    'swarm-left-behind.txt': 'wandb/gone.log: a link to /ray/home/.cache/wandb/gone.log, which does not exist\n'
  })
})
