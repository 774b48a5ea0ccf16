import { existsSync } from 'node:fs'
import { dirname, join } from 'node:path'
import test from 'ava'
import { importCycles } from './import-cycles.ts'
import { checkImports, importsOf, isTestFile, readDeclaredPackages, readSources, resolveImport } from './imports.ts'
import { ROOT } from './root.ts'

const declared = { all: new Set(['libp2p', 'uint8arrays', 'ava', 'protobufjs']), dev: new Set(['ava']) }

const repository = readSources()

/** Checks only these files. */
function check(files: Record<string, string>): string[] {
  const sources = new Map(Object.entries(files))
  return checkImports(sources, declared, (path) => sources.has(path))
}

/** Every import between files of the repository, as the importing file and its target. */
const edges = [...repository].flatMap(([file, source]) =>
  importsOf(source).map((specifier) => ({ file, target: resolveImport(file, specifier) }))
)

test('no layer of the node imports a later one, except in tests', (t) => {
  const layers = ['machine', 'core', 'network', 'files', 'lease', 'jobs', 'workloads', 'deputies', 'app']
  const layerOf = (path: string): number => layers.findIndex((layer) => path.startsWith(`node/${layer}/`))
  const inLayers = edges.filter(({ file }) => layerOf(file) >= 0 && !isTestFile(file))
  t.is(new Set(inLayers.map(({ file }) => layerOf(file))).size, layers.length, 'every layer exists')
  t.deepEqual(
    inLayers.filter(({ file, target }) => layerOf(target) > layerOf(file)),
    []
  )
})

test('the monitor, which keeps root, reaches only machine/privileged and modules of Node, and stays small', (t) => {
  const folder = 'node/machine/privileged/'
  const reached = new Set(
    [...repository.keys()].filter((file) => file.startsWith(`${folder}monitor/`) && !isTestFile(file))
  )
  for (const each of reached)
    for (const { file, target } of edges) if (file === each && !target.startsWith('node:')) reached.add(target)
  t.true(reached.has(`${folder}privileged.ts`))
  t.deepEqual(
    [...reached].filter((file) => !file.startsWith(folder) || isTestFile(file)),
    []
  )
  const texts = [...reached].map((file) => repository.get(file) ?? '')
  t.false(
    texts.some((text) => /\bcreateRequire\b|\bimport\(\s*[^'\s]/.test(text)),
    'no import is computed'
  )
  const lines = texts.join('').split('\n').length
  t.log(`${lines} lines of TypeScript in ${reached.size} files`)
  t.true(lines < 13_000)
})

test('maps, pipelines and the base of the workloads import nothing of serving', (t) => {
  const independent = edges.filter(({ file }) => /^node\/workloads\/(base|maps|pipelines)\//.test(file))
  t.not(independent.length, 0)
  t.deepEqual(
    independent.filter(({ target }) => target.startsWith('node/workloads/serving/')),
    []
  )
})

test("no import leads from the node to the simulator's PDF libraries, not even a dynamic one", (t) => {
  const pdf = ['npm:pdfkit', 'npm:fontkit', 'npm:@expo-google-fonts/noto-sans']
  const byFile = Map.groupBy(edges, ({ file }) => file)
  const librariesFrom = (folder: string): string[] => {
    const reached = new Set([...repository.keys()].filter((file) => file.startsWith(folder) && !isTestFile(file)))
    for (const file of reached) for (const { target } of byFile.get(file) ?? []) reached.add(target)
    return pdf.filter((name) => reached.has(name))
  }
  t.deepEqual(librariesFrom('node/'), [])
  t.true(librariesFrom('testnet/cli/').includes('npm:pdfkit'), 'the search finds them where they are used')
})

test('every import of this repository is allowed', (t) => {
  t.deepEqual(
    checkImports(repository, readDeclaredPackages(), (path) => existsSync(join(ROOT, path))),
    []
  )
})

test('no files or folders of this repository import each other in a cycle', (t) => {
  t.deepEqual(importCycles(repository), [])
})

test('no folder of the node, the protocol or the scripts has 40 files side by side', (t) => {
  const folders = Map.groupBy(repository.keys(), (file) => dirname(file))
  const crowded = [...folders].filter(([folder, files]) => files.length >= 40 && !folder.startsWith('testnet/'))
  t.deepEqual(
    crowded.map(([folder]) => folder),
    [],
    'give it folders that are named by nouns'
  )
})

test('cycles between folders are found at any depth, also through other folders, and named with their imports', (t) => {
  const circle = {
    'node/a/x.ts': "import '../b/y.ts'",
    'node/b/y.ts': "import type { Z } from '../c.ts'",
    'node/c.ts': "import './a/x.ts'"
  }
  const told = importCycles(new Map(Object.entries(circle)))
  t.is(told.length, 1)
  t.regex(told[0] ?? '', /^node\/a → node\/b → node\/c\.ts → node\/a \(node\/a\/x\.ts imports node\/b\/y\.ts, /)
  const deep = { 'node/a/x/1.ts': "import '../y/2.ts'", 'node/a/y/2.ts': "import '../x/1.ts'" }
  t.is(importCycles(new Map(Object.entries(deep))).length, 1)
})

test('cycles between files are found, also through type imports and dynamic imports', (t) => {
  for (const back of ["IMPORT './x.ts'", "IMPORT type { X } from './x.ts'", "await IMPORT('./x.ts')"]) {
    const files = { 'node/a/x.ts': "import './y.ts'", 'node/a/y.ts': back.replace('IMPORT', 'import') }
    t.is(importCycles(new Map(Object.entries(files))).length, 1, back)
  }
})

test('only the CLI, tests and the scripts that document it import the CLI', (t) => {
  const refusals = (file: string, specifier: string): number =>
    check({ [file]: `import type { X } from '${specifier}'`, 'node/app/cli/x.ts': '' }).length
  t.is(refusals('node/app/http/a.ts', '../cli/x.ts'), 1)
  t.is(refusals('node/app/client/a.ts', '../cli/x.ts'), 1)
  t.is(refusals('scripts/bench/a.ts', '../../node/app/cli/x.ts'), 1)
  t.is(refusals('node/app/cli/run/a.ts', '../x.ts'), 0)
  t.is(refusals('node/app/http/a.test.ts', '../cli/x.ts'), 0)
  t.is(refusals('scripts/docs/a.ts', '../../node/app/cli/x.ts'), 0)
})

test('cycles are allowed in tests', (t) => {
  const fine = {
    'node/a/x.ts': "import './y.ts'",
    'node/a/y.ts': "import './parts/z.ts'",
    'node/a/parts/z.ts': "import '../../errors.ts'",
    'node/core/errors.ts': '',
    'node/b/w.ts': "import '../a/x.ts'",
    'node/a/x.test.ts': "import '../b/w.ts'"
  }
  t.deepEqual(importCycles(new Map(Object.entries(fine))), [])
})

test('imports from a higher layer are refused, from any depth', (t) => {
  const upwards = [
    ['proto/gen/swarm.js', '../../protocol/ids.ts'],
    ['protocol/provider/lease.ts', '../../node/node.ts'],
    ['node/app/cli/main.ts', '../../../testnet/cli/main.ts'],
    ['testnet/local/net.ts', '../../scripts/gen.ts'],
    ['testnet/sim/clock.ts', '../../node/node.ts'],
    ['testnet/sim/clock.ts', '../local/net.ts'],
    ['protocol/provider/lease.test.ts', '../../node/node.ts']
  ] as const
  for (const [file, specifier] of upwards) {
    const target = resolveImport(file, specifier)
    t.is(check({ [file]: `import { x } from '${specifier}'`, [target]: '' }).length, 1, `${file} imports ${specifier}`)
  }
})

test('protocol/ may import only uint8arrays, and its tests any package', (t) => {
  t.is(check({ 'protocol/a.ts': "import { fromString } from 'uint8arrays/from-string'" }).length, 0)
  t.is(check({ 'protocol/a.ts': "import { createLibp2p } from 'libp2p'" }).length, 1)
  t.is(check({ 'protocol/a.ts': "import { readFile } from 'node:fs/promises'" }).length, 1)
  t.is(check({ 'protocol/a.test.ts': "import test from 'ava'\nimport { hash } from 'node:crypto'" }).length, 0)
})

test('node/machine/privileged reaches no package, not even through another folder', (t) => {
  const files = {
    'node/machine/privileged/a.ts': "import { b } from '../../network/wireguard/b.ts'",
    'node/network/wireguard/b.ts': "import 'libp2p'"
  }
  const path = 'node/machine/privileged/a.ts → node/network/wireguard/b.ts → libp2p'
  t.deepEqual(check(files), [`${path}: node/machine/privileged/ may not reach a package, not even through others`])
  t.is(check({ 'node/machine/privileged/a.ts': "import { execa } from 'libp2p'" }).length, 2)
})

test('missing files, undeclared packages and development packages are named', (t) => {
  t.regex(check({ 'node/a.ts': "import { b } from './b'" })[0] ?? '', /no such file/)
  t.regex(check({ 'node/a.ts': "import { b } from 'left-pad'" })[0] ?? '', /not in package\.json/)
  t.regex(check({ 'node/a.ts': "import test from 'ava'" })[0] ?? '', /development dependency/)
})

test('every form of import is found, except in comments', (t) => {
  // Written with IMPORT, so that the check of this file does not find them.
  const source = `IMPORT a, { type B }
    from './a.ts'
IMPORT './b.ts'
export * FROM './c.ts'
export { d } FROM './d.ts'
IMPORT type { E } from './e.ts'
type F = IMPORT('./f.ts').F
const g = await IMPORT('./g.ts')
// IMPORT './no.ts'
/** IMPORT './never.ts' */`
  const spelled = source.replaceAll(/IMPORT|FROM/g, (word) => word.toLowerCase())
  t.deepEqual(importsOf(spelled), ['./a.ts', './b.ts', './c.ts', './d.ts', './e.ts', './f.ts', './g.ts'])
})

test('only the migration of sentences parses a `detail` or an `example`', (t) => {
  const text = String.raw`\b(?:detail|example)(?:Text)?\b`
  const methods = 'includes|startsWith|endsWith|match|matchAll|search|indexOf|split|replace'
  const parsing = new RegExp(
    String.raw`${text}\??\s*\.(?:${methods})\(|\.(?:test|exec|includes)\(\s*[\w.?]*${text}|(?<!typeof )${text} [!=]== (?:'[^']|\x60|[A-Z])`,
    'g'
  )
  const found = [...repository]
    .filter(([file]) => /^(node|protocol|testnet\/sim)\//.test(file) && !isTestFile(file))
    .flatMap(([file, source]) =>
      file === 'node/jobs/migrations/protocol-texts.ts' ? [] : (source.match(parsing) ?? []).map(() => file)
    )
  const known = [
    // The status of `swarm dev`, which is no outcome.
    'node/app/cli/dev-sync/sync-client.ts',
    // These only avoid printing the same words twice.
    'node/app/job-text/outcome.ts',
    'node/core/notify/notifier.ts',
    'node/jobs/job-end.ts'
  ]
  t.deepEqual(
    found.toSorted(),
    known,
    'decide by `reasonCode`, `diagnosis` or `mismatch`, and add a `ReasonCode` if none fits'
  )
})
