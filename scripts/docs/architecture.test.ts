/**
 * The directory trees in ARCHITECTURE.md and in the layers' READMEs match the repository. `links.test.ts` checks their
 * links.
 */
import { existsSync, globSync, readFileSync } from 'node:fs'
import { dirname, join } from 'node:path'
import test from 'ava'
import { ROOT } from '../root.ts'
import { codeBlocks, linkTargets } from './markdown.ts'

/** The contents of the directories that must be listed. Deeper ones may be. */
const CONTENTS = ['{charts,proto,protocol,node,testnet,scripts}/*/*', 'node/*/*/*', 'node/machine/privileged/*/*']
const OVERVIEW = 'ARCHITECTURE.md'
const READMES = [...globSync('node/*/README.md', { cwd: ROOT }), 'testnet/README.md']
const MAX_POINTERS = 15

const read = (page: string): string => readFileSync(join(ROOT, page), 'utf8')

function sectionOf(page: string, heading: string): string {
  const sections = read(page).split('\n## ')
  const section = sections.find((text) => text.startsWith(`${heading}\n`))
  if (section === undefined) throw new Error(`${page} has no section "${heading}"`)
  return section
}

/** The paths in a page's tree, which starts at the page's directory and is indented by two spaces for each level. */
function pathsIn(page: string): string[] {
  const tree = codeBlocks(sectionOf(page, 'Directories'))[0]?.text ?? ''
  const parts: string[] = []
  return [...tree.matchAll(/^( *)(\S+)/gm)].map(([, indent = '', name = '']) => {
    parts.splice(indent.length / 2, Infinity, name.replace(/\/$/, ''))
    return join(dirname(page), ...parts)
  })
}

const listed = [OVERVIEW, ...READMES].flatMap(pathsIn)

test('every directory is described', (t) => {
  const contents = globSync(CONTENTS, { cwd: ROOT }).filter((path) => !path.includes('__pycache__'))
  const directories = [...new Set(contents.map((path) => dirname(path)))]
  // As with helper files, a leading underscore marks what only tests use. Python packages are not such helpers.
  const sources = directories.filter((path) => path.startsWith('node/python/') || !path.includes('/_'))
  const unlisted = sources.filter((path) => !listed.includes(path))
  t.deepEqual(unlisted, [], `add it to "Directories" in the README of its layer, or else in ${OVERVIEW}`)
})

test('no directory is described twice', (t) => {
  const repeated = listed.filter((path, index) => listed.indexOf(path) !== index)
  t.deepEqual(repeated, [])
})

test('every described directory exists', (t) => {
  const missing = listed.filter((path) => !existsSync(join(ROOT, path)))
  t.deepEqual(missing, [])
})

test(`${OVERVIEW} links to the README of every layer`, (t) => {
  const linked = linkTargets(read(OVERVIEW)).map((target) => target.replace(/#.*/, ''))
  const unlinked = READMES.filter((page) => !linked.includes(page))
  t.deepEqual(unlinked, [])
})

test(`${OVERVIEW} has a tree of two levels, and at most ${MAX_POINTERS} "where do I change" lines`, (t) => {
  const advice = 'move the details to the README of their layer'
  const deep = pathsIn(OVERVIEW).filter((path) => path.split('/').length > 2)
  t.deepEqual(deep, [], advice)
  const pointers = sectionOf(OVERVIEW, 'Where do I change …').match(/^- /gm) ?? []
  t.true(pointers.length <= MAX_POINTERS, advice)
})
