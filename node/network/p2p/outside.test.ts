import { globSync, readFileSync } from 'node:fs'
import { join } from 'node:path'
import test from 'ava'
import { execa } from 'execa'
import { CLOSED_OUTSIDE, openOutside, type Outside } from './outside.ts'

const root = join(import.meta.dirname, '../../..')
const start = { profile: 'public' as const, dataDir: '/srv/swarm' }
/** Command lines above a node, which were started in the folder of this repository. */
const above = (...lines: string[]) => lines.map((line) => ({ words: line.split(' '), folder: root }))

function isShut(outside: Outside): boolean {
  const reached = ['8.8.8.8', '100.64.0.1', '169.254.169.254', '224.0.0.1', '::1', '127.0.0.1', '192.168.1.2'].filter(
    outside.mayReach
  )
  return outside.closed !== undefined && outside.dhtNodes.length === 0 && reached.join() === '::1,127.0.0.1,192.168.1.2'
}

test('a node that does not ask gets no address of strangers, and reaches only private networks', (t) => {
  t.true(isShut(CLOSED_OUTSIDE))
})

test('a node that a person has started gets them, and nobody can lead it into private networks', (t) => {
  for (const line of [
    'node node/app/cli/main.ts start',
    'node /usr/lib/node_modules/other/server.js',
    'node scripts/bootstrap.mjs start',
    'node --preserve-symlinks -- node/app/cli/main.ts run -- python testnet/examples/train/train.py'
  ]) {
    const outside = openOutside({ ...start, env: {}, ancestors: above(line, 'npm start', '-bash', '/sbin/init') })
    t.is(outside.closed, undefined, line)
    t.true(outside.dhtNodes.length > 1)
    t.deepEqual(['8.8.8.8', '127.0.0.1', '10.0.0.1', '169.254.169.254', '100.64.0.1'].filter(outside.mayReach), [
      '8.8.8.8'
    ])
  }
})

test('tests, benches, examples and testnets cannot open it, and neither can a program that is written later', (t) => {
  for (const tool of [
    'node node_modules/.bin/ava',
    'node --import x scripts/test.ts unit',
    'sh scripts/bench/main.ts --group=net',
    'node testnet/cli/main.ts up',
    'node testnet/soak/main.ts',
    'node testnet/examples/runner/main.ts',
    'node node/network/p2p/outside.test.ts'
  ]) {
    const env = {}
    const ancestors = above('node node/app/cli/main.ts start', 'sh -c x', tool, '-bash')
    t.true(isShut(openOutside({ ...start, env, ancestors })), tool)
    t.true(isShut(openOutside({ ...start, env, ancestors: [] })), 'a node that starts again, without its parents')
  }
})

test('this test, which forgets everything, cannot open it, and neither can a process with no variables of its own', async (t) => {
  t.true(isShut(openOutside({ ...start, env: {} })))
  const program = `
    const { openOutside } = await import(${JSON.stringify(new URL('outside.ts', import.meta.url).href)})
    console.log(openOutside(${JSON.stringify(start)}).closed)`
  const words = ['--input-type=module', '--eval', program]
  const { stdout } = await execa(process.execPath, words, { env: {}, extendEnv: false, cwd: '/', detached: true })
  t.regex(stdout, /this node was (not )?started by/)
})

test('the profile testnet and temporary data folders keep it closed', (t) => {
  const ancestors = above('node node/app/cli/main.ts start')
  t.true(isShut(openOutside({ ...start, profile: 'testnet', env: {}, ancestors })))
  t.true(isShut(openOutside({ ...start, dataDir: '/tmp/a/b', env: {}, ancestors })))
})

test('no other file names these machines, and only `swarm start` opens the outside', (t) => {
  const { dhtNodes } = openOutside({ ...start, env: {}, ancestors: [] })
  const hosts = dhtNodes.map((node) => node.replace(/:.*/, ''))
  const files = globSync('{protocol,node,testnet,scripts}/**/*.{ts,mjs}', {
    cwd: root,
    exclude: ['**/node_modules/**']
  })
  const having = (words: string[]) =>
    files.filter((file) => {
      const text = readFileSync(join(root, file), 'utf8')
      return !file.endsWith('.test.ts') && words.some((word) => text.includes(word))
    })
  t.deepEqual(having(hosts), ['node/network/p2p/outside.ts'])
  t.deepEqual(having(['openOutside(']).sort(), ['node/app/daemon/daemon.ts', 'node/network/p2p/outside.ts'])
})
