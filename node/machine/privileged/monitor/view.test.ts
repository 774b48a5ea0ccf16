import { mkdirSync, mkdtempSync, realpathSync, rmSync, symlinkSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import test from 'ava'
import { isRoot } from '../host/user.ts'
import { lateDriverWarnings } from './confined.ts'
import { exposureWarning, type Paths, viewOf } from './view.ts'

const onLinux = process.platform === 'linux' ? test : test.skip
const dir = realpathSync(mkdtempSync(join(tmpdir(), 'swarm-view-')))
const at = (path: string): string => join(dir, path)
test.after.always(() => rmSync(dir, { recursive: true }))
for (const path of ['home/data/host/layers', 'home/data/deep/code', 'other']) mkdirSync(at(path), { recursive: true })
symlinkSync(at('other'), at('home/data/planted'))
symlinkSync(at('home'), at('alias'))
const usual: Paths = {
  writable: [at('home/data')],
  readOnly: [],
  public: [],
  closed: [at('home/data/host')],
  homes: [at('home')]
}

const REFUSED: Array<[string, Partial<Paths>, RegExp]> = [
  ['a home', { writable: [at('home')] }, /would expose/],
  ['a link to a home', { readOnly: [at('alias')] }, /would expose/],
  ['the parent of a home', { public: [dir] }, /would expose/],
  ['a writable system directory', { writable: ['/etc'] }, /would expose/],
  ['a link that the node may have made', { readOnly: [at('home/data/planted')] }, /redirect the link/],
  ['code whose parent the node can rename', { readOnly: [at('home/data/deep/code')] }, /could replace/],
  ["a part of root's directory", { writable: [at('home/data'), at('home/data/host/layers')] }, /which is root's/]
]
for (const [what, paths, message] of REFUSED)
  onLinux(`[needs Linux] a view with ${what} is refused`, (t) => {
    t.throws(() => viewOf({ ...usual, ...paths }), { message })
  })

onLinux("[needs Linux] a system directory is never shown with root's rights", (t) => {
  t.is(viewOf({ ...usual, readOnly: ['/etc'] }).find(({ path }) => path === '/etc')?.kind, 'public')
})

test('a data directory is exposed unless only root can enter one of its parents', (t) => {
  t.regex(exposureWarning('/tmp') ?? '', /other users can enter/)
  t.is(exposureWarning(at('home/data')) === undefined, isRoot())
})

test('a GPU driver whose device is not in the view asks for a restart', (t) => {
  t.regex(lateDriverWarnings((path) => path === '/proc/driver/nvidia').join(), /nvidiactl.*restart the node/)
  for (const exists of [true, false]) t.is(lateDriverWarnings(() => exists).length, 0)
})
