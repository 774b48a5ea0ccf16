/** The directory tree in ARCHITECTURE.md matches the repository. */
import { existsSync, globSync, readFileSync } from 'node:fs'
import { dirname, join } from 'node:path'
import test from 'ava'
import { ROOT } from '../root.ts'
import { codeBlocks } from './markdown.ts'

/** The contents of the directories that must be listed. Deeper ones may be. */
const CONTENTS = ['{charts,proto,protocol,node,testnet,scripts}/*/*', 'node/*/*/*', 'node/machine/privileged/*/*']

/** The paths in a tree that is indented by two spaces for each level. */
function pathsIn(tree: string): string[] {
  const parts: string[] = []
  return [...tree.matchAll(/^( *)(\S+)/gm)].map(([, indent = '', name = '']) => {
    parts.splice(indent.length / 2, Infinity, name.replace(/\/$/, ''))
    return parts.join('/')
  })
}

const blocks = codeBlocks(readFileSync(join(ROOT, 'ARCHITECTURE.md'), 'utf8'))
const listed = pathsIn(blocks.find(({ language }) => language === 'text')?.text ?? '')

test('ARCHITECTURE.md lists every directory', (t) => {
  const contents = globSync(CONTENTS, { cwd: ROOT }).filter((path) => !path.includes('__pycache__'))
  const directories = [...new Set(contents.map((path) => dirname(path)))]
  // As with helper files, a leading underscore marks what only tests use. Python packages are not such helpers.
  const sources = directories.filter((path) => path.startsWith('node/python/') || !path.includes('/_'))
  const unlisted = sources.filter((path) => !listed.includes(path))
  t.deepEqual(unlisted, [])
})

test('every path in the tree of ARCHITECTURE.md exists', (t) => {
  const missing = listed.filter((path) => !existsSync(join(ROOT, path)))
  t.deepEqual(missing, [])
})
