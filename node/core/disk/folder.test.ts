import { existsSync, mkdirSync, mkdtempSync, readdirSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import test, { type ExecutionContext } from 'ava'
import { checkResultFolder, makeFolder, makeFolderSync, makeResultFolder } from './folder.ts'

function scratch(t: ExecutionContext): string {
  const dir = mkdtempSync(join(tmpdir(), 'swarm-folder-'))
  t.teardown(() => rmSync(dir, { recursive: true }))
  return dir
}

test('a folder is made with its missing parents, also by several callers at once; a file in the way is an error', async (t) => {
  const dir = scratch(t)
  const deep = join(dir, 'a', 'b', 'c')
  await Promise.all([makeFolder(deep), makeFolder(deep), makeFolder(join(dir, 'a', 'b', 'd'))])
  t.true(existsSync(deep) && existsSync(join(dir, 'a', 'b', 'd')))
  await makeFolder(deep)
  makeFolderSync(join(deep, 'd', 'e'), 0o700)
  makeFolderSync(join(deep, 'd', 'e'), 0o700)
  t.true(existsSync(join(deep, 'd', 'e')))
  writeFileSync(join(dir, 'file'), '')
  await t.throwsAsync(makeFolder(join(dir, 'file', 'below')), { code: 'EEXIST' })
  t.throws(() => makeFolderSync(join(dir, 'file', 'below'), 0o700))
})

const onLinux = process.platform === 'linux' ? test : test.skip
onLinux('[needs Linux] a folder that cannot be made is an error and not an endless loop', async (t) => {
  await t.throwsAsync(makeFolder('/proc/x/y'), { code: 'ENOENT' })
  t.throws(() => makeFolderSync('/proc/x/y', 0o700), { code: 'ENOENT' })
})

onLinux('[needs Linux] a result folder that cannot be made is an error that says what to do next', async (t) => {
  await t.throwsAsync(makeResultFolder('/proc/x/y'), {
    code: 'ERR_OUTPUT_BLOCKED',
    message: /^results cannot be written to \/proc\/x\/y \(ENOENT.*\): name another directory with --output$/
  })
})

test('the check of a result folder leaves nothing behind, and no folder that was there is deleted', async (t) => {
  const dir = scratch(t)
  mkdirSync(join(dir, 'empty'))
  await checkResultFolder(join(dir, 'swarm-results', 'train-1'))
  await checkResultFolder(join(dir, 'empty'))
  t.deepEqual(readdirSync(dir), ['empty'])
  writeFileSync(join(dir, 'file'), '')
  await t.throwsAsync(checkResultFolder(join(dir, 'file', 'x')), { code: 'ERR_OUTPUT_BLOCKED' })
})

test('results of jobs that are submitted at the same time can come into one new folder', async (t) => {
  const dir = scratch(t)
  const submit = async (trial: number) => {
    for (let round = 0; round < 50; round++) await checkResultFolder(join(dir, 'study', 'trials', String(trial)))
  }
  await t.notThrowsAsync(Promise.all([1, 2, 3, 4].map(submit)))
})
