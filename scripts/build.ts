/**
 * Builds `dist/`, the code of the npm package. It is JavaScript, because Node does not strip types below node_modules.
 * Python programs, schemas, scenarios and examples are copied. The folders are the same as in the repository, so that
 * paths between files work in both. npm runs this when it packs (setup/prepare.mjs). Usage: node scripts/build.ts
 */
import { execFileSync } from 'node:child_process'
import { cpSync, globSync, mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { basename, dirname, join } from 'node:path'
import { PACKAGE_BUNDLE } from '../node/core/code/cli-bundle.ts'
import { sourceOf } from '../node/core/installation.ts'
import { bundle, bundleClient, bundleCommands, bundleMonitor } from './bundle.ts'
import { importsOf } from './imports.ts'
import { bundleDashboard } from './bundle-dashboard.ts'
import { prebuildNative } from './native.ts'
import { ROOT } from './root.ts'

const DIST = join(ROOT, 'dist')

/**
 * Files that are copied as they are. Modules of scenarios are also copied as TypeScript, because people copy and change
 * them.
 */
const COPIED_FILES = [
  'proto/gen/swarm.js',
  'node/**/*.{py,json,mjs}',
  'node/python/_swarm_bin/*',
  'node/jobs/attestation/image/*.sh',
  'node/machine/privileged/shared-network/native/*.{c,h}',
  'node/lease/environment/python-lock.txt',
  'node/workloads/fine-tuning/program/requirements.txt',
  'node/app/cli/serve/engine/**/*.txt',
  'testnet/{experiment,sim,scenarios}/**/*.{json,yaml}',
  'testnet/scenarios/modules/*.ts',
  'testnet/examples/**/*.{py,txt,yaml,md,jsonl}',
  'package-lock.json'
]

/**
 * `new URL('worker.ts', import.meta.url)`, the way in which threads and child processes are started. tsc changes the
 * file endings of imports, but not of these.
 */
const PROGRAM_URL = /new URL\((['"])([^'"]+)\.ts\1, import\.meta\.url\)/g

/** Compiled parts of npm packages for systems on which Swarm runs. Those for phones and Windows would be 6 MB. */
const USED_BINARIES = /^(linux-(x64|arm64)|darwin-.*)$/

/** Source maps are a third of all packages. Of the font for PDF files, plots have two weights. */
const UNUSED_FILES = [
  'node_modules/**/*.map',
  // The same code again, for programs that are no modules or older than Node 20.
  'node_modules/@modelcontextprotocol/**/*.{cjs,cts}',
  'node_modules/@modelcontextprotocol/server/node_modules/@opentelemetry/api/build/esnext',
  'node_modules/csv-parse/dist',
  // Bundles for a browser's script tag.
  'node_modules/{@libp2p/*,@chainsafe/*,@multiformats/*,libp2p,datastore-*}/dist/index.min.js',
  'node_modules/protobufjs/dist',
  // Documentation.
  'node_modules/**/{CHANGELOG.md,typedoc-urls.json}',
  'node_modules/pino/docs',
  // Sources and tests.
  'node_modules/{zod,micro-eth-signer,micro-packed}/src',
  'node_modules/**/@noble/*/src',
  'node_modules/{@libp2p/*,@chainsafe/libp2p-*,@multiformats/*,libp2p,multiformats}/src',
  'node_modules/{bintrees,pino,abstract-level}/test',
  'node_modules/@fastify/busboy/{test,bench,benchmarks}',
  'node_modules/@expo-google-fonts/noto-sans/{[1-35789]*,*_Italic,*/*.png}'
]

/** Any other way to name a source file. That file would be missing in the package. */
const OTHER_URL = /import\.meta\.(?:dirname|url)[^\n]*\.ts['"`]/

function compile(...more: string[]): void {
  const tsc = join(ROOT, 'node_modules', 'typescript', 'bin', 'tsc')
  execFileSync(process.execPath, [tsc, ...more], { cwd: ROOT, stdio: 'inherit' })
}

/** Changes the names of programs that a built file starts. @throws Error if another name of a .ts file is left */
function renamePrograms(file: string): void {
  const code = readFileSync(file, 'utf8')
  const renamed = code.replaceAll(PROGRAM_URL, "new URL('$2.js', import.meta.url)")
  const missed = OTHER_URL.exec(renamed)
  if (missed !== null)
    throw new Error(`${file}: write new URL('FILE.ts', import.meta.url), which the build understands: ${missed[0]}`)
  if (renamed !== code) writeFileSync(file, renamed)
}

/** npm packs packages as they are installed, so what nobody needs has to go from there. `npm ci` brings it back. */
function removeUnused(): void {
  for (const folder of globSync('node_modules/*/prebuilds/*', { cwd: ROOT }))
    if (!USED_BINARIES.test(basename(folder))) rmSync(join(ROOT, folder), { recursive: true })
  for (const path of globSync(UNUSED_FILES, { cwd: ROOT })) rmSync(join(ROOT, path), { recursive: true, force: true })
}

/** Writes the types of `swarm/client`, and of the rest only what these need. @throws Error if they need a package */
function writeClientTypes(): void {
  const all = mkdtempSync(join(tmpdir(), 'swarm-types-'))
  compile('--project', 'scripts/tsconfig.client.json', '--outDir', all)
  const files = new Set(['node/app/client/index.d.ts'])
  for (const file of files) {
    const text = readFileSync(join(all, file), 'utf8')
    for (const needed of importsOf(text)) {
      if (!needed.startsWith('.')) throw new Error(`${file}: users of swarm/client would need ${needed} for its types`)
      files.add(join(dirname(file), needed.replace(/\.ts$/, '.d.ts')))
    }
    mkdirSync(dirname(join(DIST, file)), { recursive: true })
    writeFileSync(join(DIST, file), text.replaceAll(/(from '\.[^']*)\.ts'/g, "$1.js'"))
  }
  rmSync(all, { recursive: true })
}

rmSync(DIST, { recursive: true, force: true })
compile('--project', 'scripts/tsconfig.build.json')
for (const file of globSync('**/*.js', { cwd: DIST })) renamePrograms(join(DIST, file))
for (const file of globSync(COPIED_FILES, { cwd: ROOT, exclude: ['**/__pycache__/**', '**/golden/**'] })) {
  mkdirSync(dirname(join(DIST, file)), { recursive: true })
  cpSync(join(ROOT, file), join(DIST, file))
}
await prebuildNative(DIST)
await bundle(DIST, 'node/app/cli/entry.js')
await bundleCommands(DIST, 'node/app/cli/entry.js', join(DIST, PACKAGE_BUNDLE))
await bundleMonitor(DIST)
await bundleClient(DIST, 'node/app/client/index.js')
writeClientTypes()
await bundleDashboard(ROOT, join(DIST, 'bundle', 'page'))
writeFileSync(join(DIST, 'source.json'), `${JSON.stringify(sourceOf())}\n`)
removeUnused()
