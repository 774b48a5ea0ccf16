import { mkdirSync, mkdtempSync, realpathSync, rmSync, symlinkSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import test, { type ExecutionContext } from 'ava'
import { jobParts } from './job-file.ts'
import { readSubmission, type RunFlags } from './job/submission.ts'
import { localPathsOf } from './local-paths.ts'

/** A home directory with `project/sub`, and a link to it. */
function makeHome(t: ExecutionContext): { home: string; link: string } {
  const dir = realpathSync(mkdtempSync(join(tmpdir(), 'swarm-local-paths-')))
  t.teardown(() => rmSync(dir, { recursive: true }))
  mkdirSync(join(dir, 'home/project/sub'), { recursive: true })
  symlinkSync('home', join(dir, 'link'))
  return { home: join(dir, 'home'), link: join(dir, 'link') }
}

test('the local paths have no links, and name the root of the upload', (t) => {
  const { home, link } = makeHome(t)
  const paths = localPathsOf(join(link, 'project/sub'), { repository: { subdir: 'sub' } }, { HOME: link })
  t.deepEqual(paths, { project: join(home, 'project'), home })
  t.is(localPathsOf('', {}, { HOME: link }), undefined)
})

test('a job cannot run in place in the home directory itself', (t) => {
  const { home } = makeHome(t)
  const read = (inPlace: boolean) => readSubmission({ workingDir: home, inPlace }, ['true'], { HOME: home }, false)
  t.notThrows(() => read(false))
  t.throws(() => read(true), { message: /^--in-place: the project \S+ is the home directory/ })
})

test('in or above a home directory, only --working-dir uploads files', (t) => {
  const { home } = makeHome(t)
  writeFileSync(join(home, 'train.py'), '')
  const read = (directory: string, flags: RunFlags, ...command: string[]) =>
    readSubmission(flags, command, { HOME: home }, false, { directory }).source
  for (const directory of [home, join(home, '..')]) t.like(read(directory, {}, 'nvidia-smi'), { dir: '' })
  t.like(read(join(home, 'project'), {}, 'nvidia-smi'), { dir: join(home, 'project') })
  t.like(read(home, { workingDir: home }, 'python', 'train.py'), { dir: home })
  t.throws(() => read(home, {}, 'python', 'train.py'), { message: /^train\.py is not uploaded, because/ })
  t.is(jobParts({ command: 'nvidia-smi' }, join(home, 'job.yaml'), String, { HOME: home }).flags.workingDir, 'none')
})
