import test, { type ExecutionContext } from 'ava'
import { PUBLIC_INDEX } from '../../../lease/environment/packages/uv.ts'
import { linesIn, projectFolder } from '../../../lease/environment/project/_project.ts'
import { packageLines, withProject } from './packages.ts'
import { readSubmission, type RunFlags } from './submission.ts'

async function submitted(t: ExecutionContext, files: Record<string, string>, line: string, flags: RunFlags = {}) {
  const workingDir = projectFolder(t, { 'a.py': 'import rich', ...files })
  const { job, project } = await withProject(
    readSubmission({ ...flags, workingDir }, line.split(' '), {}, false),
    workingDir
  )
  return { job, lines: linesIn(project).sort(), said: packageLines(project).join('\n') }
}

const PROJECT = { 'requirements.txt': 'rich==13.0.0\ntqdm==4.60.0\n' }
const script = (...lines: string[]) => ({
  'a.py': ['/// script', ...lines, '///'].map((line) => `# ${line}\r\n`).join('')
})

test('--with adds packages, and replaces only those for which it has a version', async (t) => {
  const { lines } = await submitted(t, PROJECT, 'python a.py', { with: ['rich,TQDM>=4.66,<5', 'httpx[http2,cli]'] })
  t.deepEqual(lines, ['TQDM>=4.66,<5', 'httpx[http2,cli]', 'rich==13.0.0'])
  t.deepEqual((await submitted(t, {}, 'python a.py', { with: ['six'] })).lines, ['six'])
  t.deepEqual((await submitted(t, PROJECT, 'python a.py', { with: ['six'], requirements: 'none' })).lines, ['six'])
  await t.throwsAsync(submitted(t, {}, 'python a.py', { with: ['--pre'] }), { message: /--with takes a package/ })
})

test('--with adds a package that the project lists only for another platform', async (t) => {
  const files = { 'requirements.txt': 'rich\ncolorama; sys_platform == "win32"\n' }
  const { lines, said } = await submitted(t, files, 'python a.py', { with: ['colorama'] })
  t.true(lines.includes('colorama'))
  t.regex(said, /packages from requirements\.txt and --with$/)
})

test("the options of uv run become the job's, and those of the program stay", async (t) => {
  const { job, lines } = await submitted(t, {}, 'uv run --with six --frozen --python=3.12 a.py --with x')
  t.deepEqual([lines, job.needs.python, job.command], [['six'], '3.12', ['python', 'a.py', '--with', 'x']])
})

test("inline metadata replaces the project's packages for uv run, and completes them for python", async (t) => {
  const files = { ...PROJECT, ...script('requires-python = ">=3.13"', 'dependencies = [', '"rich>=14", "six",', ']') }
  const { job, lines } = await submitted(t, files, 'uv run a.py')
  t.deepEqual([lines, job.packages?.python], [['rich>=14', 'six'], '3.13'])
  t.deepEqual((await submitted(t, files, 'python a.py')).lines, ['rich==13.0.0', 'six', 'tqdm==4.60.0'])
  t.deepEqual((await submitted(t, files, 'uv run a.py', { requirements: 'none' })).lines, [])
})

test('inline metadata that cannot be followed is rejected', async (t) => {
  const sourced = script('dependencies = ["lab"]', '[tool.uv.sources]', 'lab = { path = "lab" }')
  await t.throwsAsync(submitted(t, sourced, 'python a.py'), { message: /tool\.uv\.sources.*uv run a\.py/ })
  await t.throwsAsync(submitted(t, script('dependencies = [six]'), 'uv run a.py'), { message: /is not valid/ })
})

test('a job without GPUs is told the flag that avoids CUDA, and the flag does', async (t) => {
  const files = { 'requirements.txt': 'torch==2.4.1\ntorchvision==0.19.1\nnvidia-cublas-cu12==12.1.3.1\nrich\n' }
  const flag = /--with (\S+)/.exec((await submitted(t, files, 'python a.py')).said)![1]!
  const { lines, said } = await submitted(t, files, 'python a.py', { with: [flag] })
  t.deepEqual(lines.slice(1), ['rich', 'torch==2.4.1+cpu', 'torchvision==0.19.1+cpu'])
  t.regex(lines[0]!, /^--extra-index-url .*\/whl\/cpu$/)
  t.notRegex(said + (await submitted(t, files, 'python a.py', { gpus: '1' })).said, /CUDA/)
})

test('the size of a lock counts one wheel of each installed package', async (t) => {
  const wheel = (name: string, tag: string, digit: string) =>
    `{ url = "https://index.example/${name}-1-py3-none-${tag}.whl", hash = "sha256:${digit.repeat(64)}", size = ${digit}00 }`
  const locked = (name: string, ...wheels: string[]) =>
    `[[package]]\nname = "${name}"\nversion = "1"\nsource = { registry = "${PUBLIC_INDEX}" }\nwheels = [${wheels.join()}]\n`
  const lock = [
    '[[package]]\nname = "own"\nsource = { virtual = "." }\ndependencies = [{ name = "rich" }, { name = "tqdm" }]\n',
    locked('rich', wheel('rich', 'manylinux2014_aarch64', '1'), wheel('rich', 'manylinux2014_x86_64', '2')),
    locked('tqdm', wheel('tqdm', 'any', '3')),
    locked('unused', wheel('unused', 'any', '4'))
  ]
  t.regex((await submitted(t, { 'uv.lock': lock.join('') }, 'python a.py')).said, /a download of about 500 B/)
})

test("inline metadata adds its extras to the project's version of a package", async (t) => {
  const { lines } = await submitted(t, { ...PROJECT, ...script('dependencies = ["rich[jupyter]"]') }, 'python a.py')
  t.deepEqual(lines, ['rich[jupyter]==13.0.0', 'tqdm==4.60.0'])
})

test('the flag that avoids CUDA has versions that fit the project’s ranges and each other', async (t) => {
  const flag = async (text: string) =>
    /--with (\S+)/.exec((await submitted(t, { 'requirements.txt': text }, 'python a.py')).said)?.[1]
  t.is(await flag('torch'), 'torch==2.13.0+cpu')
  t.is(await flag('torch>=2,<2.6\ntorchvision'), 'torch==2.5.0+cpu,torchvision==0.20.0+cpu')
  t.is(await flag('torchvision==0.19.1'), 'torch==2.4.1+cpu,torchvision==0.19.1+cpu')
  t.is(await flag('torch<1'), undefined)
})
