/** `swarm run` of a program that writes, renames, links and deletes at random, against the folder after a local run. */
import { execFileSync } from 'node:child_process'
import { cpSync, existsSync, mkdirSync, readdirSync, readFileSync, symlinkSync, writeFileSync } from 'node:fs'
import { dirname, join } from 'node:path'
import { isDeepStrictEqual } from 'node:util'
import { createRng } from '../../protocol/rng.ts'
import { stage } from '../local/_shared-stage.ts'
import { NEEDS, test as it } from '../local/_stage.ts'
import { seeds } from './_seeds.ts'

const PROGRAM = readFileSync(new URL('./run_program.py', import.meta.url), 'utf8')
const UPLOADED = ['a', 'b', 'src/a', 'src/b', 'src/deep/a', 'lib/a', 'lib/deep/a', 'lib/deep/er/two words', 'out/old']
/** Folders that the program changes in one job, each with choices of its own. */
const FOLDERS = ['0', '1', '2', '3', '4', '5']
const LEFT_BEHIND = 'swarm-left-behind.txt'
const DELETED = 'swarm-deleted.txt'

/** What a folder holds, by paths whose bytes are read as Latin-1. */
type Tree = Record<string, { mode?: string; link?: string }>

const treeOf = (cwd: string): Tree =>
  JSON.parse(execFileSync('python3', ['-S', '-c', PROGRAM, 'show'], { cwd, encoding: 'utf8' })) as Tree

/** A project whose `main.py` changes each of its folders. All files have one size, so only their content tells them apart. */
function project(seed: number): string {
  const rng = createRng(seed)
  const choices = FOLDERS.map((name) => [name, Array.from({ length: 20 + rng.below(200) }, () => rng.uint32())])
  const dir = stage.folder(`import json, os, sys
top = os.getcwd()
for folder, numbers in ${JSON.stringify(choices)}:
    os.chdir(os.path.join(top, folder))
    sys.argv[1:] = [json.dumps(numbers)]
    exec(${JSON.stringify(PROGRAM)}, {})
`)
  for (const folder of FOLDERS) {
    for (const [number, name] of UPLOADED.entries()) {
      mkdirSync(dirname(join(dir, folder, name)), { recursive: true })
      writeFileSync(join(dir, folder, name), `file ${number}`, { mode: number === 1 ? 0o755 : 0o644 })
    }
    symlinkSync('src/a', join(dir, folder, 'link'))
  }
  return dir
}

/** The lines of a note, with the escapes of names turned back into bytes. */
function linesOf(result: string, note: string): string[] {
  const text = readdirSync(result).includes(note) ? readFileSync(join(result, note), 'latin1') : ''
  return text
    .split('\n')
    .filter(Boolean)
    .map((line) => line.replaceAll('\\n', '\n').replaceAll('\\xf1', '\xf1'))
}

/** The uploaded folder, without what the job deleted, and with what it returned. */
function merged(sent: Tree, returned: Tree, deleted: string[]): Tree {
  const replaced = Object.keys(returned).filter((path) => returned[path]?.mode?.startsWith('d') !== true)
  const stays = (path: string): boolean => ![...deleted, ...replaced].some((gone) => `${path}/`.startsWith(`${gone}/`))
  return { ...only(sent, stays), ...only(returned, (path) => path !== LEFT_BEHIND && path !== DELETED) }
}

function only(tree: Tree, isWanted: (path: string) => boolean): Tree {
  return Object.fromEntries(Object.entries(tree).filter(([path]) => isWanted(path)))
}

it(`${NEEDS} the upload and the result of a job make the folder that a local run leaves`, async (t) => {
  for (const seed of seeds(t, [1, 2])) {
    const dir = project(seed)
    const output = stage.output()
    const local = `${dir}-local`
    cpSync(dir, local, { recursive: true, verbatimSymlinks: true })
    execFileSync('python3', ['-S', 'main.py'], { cwd: local })
    const flags = ['--cpus', '1', '--memory', '300MB', '--ray', 'none', '--working-dir', dir, '--output', output]
    const { code, stdout, stderr } = await stage.swarm(stage.requester, 'run', ...flags, '--', 'python', 'main.py')
    t.is(code, 0, stdout + stderr)
    const result = join(output, stage.providers.find(({ name }) => existsSync(join(output, name)))?.name ?? '')
    const expected = treeOf(local)
    const returned = treeOf(result)
    const deleted = linesOf(result, DELETED)
    // Only pipes and links that lead elsewhere may stay behind, and a note has to name each.
    const notes = linesOf(result, LEFT_BEHIND)
    const mayStay = (path: string): boolean =>
      expected[path]?.mode?.startsWith('p') === true || leadsOut(path, expected[path]?.link)
    const behind = Object.keys(expected).filter(
      (path) => mayStay(path) && notes.some((line) => line.startsWith(`${path}: `))
    )
    const isCompared = (path: string): boolean => !behind.some((left) => `${path}/`.startsWith(`${left}/`))
    const actual = merged(treeOf(dir), returned, deleted)
    const differs = (path: string): boolean => isCompared(path) && !isDeepStrictEqual(actual[path], expected[path])
    t.deepEqual(only(actual, differs), only(expected, differs))
    t.is(/not downloaded: /.test(stderr), notes.length > 0, stderr)
    t.is(/deleted in the job/.test(stderr), deleted.length > 0, stderr)
  }
})

function leadsOut(path: string, target: string | undefined): boolean {
  return target !== undefined && join(dirname(path), target).startsWith('..')
}
