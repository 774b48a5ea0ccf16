/**
 * Builds `dist/`, the code of the npm package. It is compiled to JavaScript, because Node does not strip types under
 * node_modules. Python scripts, schemas, scenarios and examples are copied. The directory layout matches the
 * repository, so that relative paths work in both. npm runs this when it packs (setup/prepare.mjs).
 * Usage: node scripts/build.ts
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
 * Files that are copied unchanged. Scenario modules are also shipped as TypeScript, because users copy and edit them.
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
  'testnet/scenarios/*.{csv,jsonl,txt}',
  'testnet/scenarios/modules/*.ts',
  'testnet/examples/**/*.{py,txt,yaml,md,jsonl}',
  'package-lock.json'
]

/**
 * Matches `new URL('worker.ts', import.meta.url)`, which is how worker threads and child processes are located. tsc
 * rewrites the file extensions of imports, but not of these URLs.
 */
const SCRIPT_URL = /new URL\((['"])([^'"]+)\.ts\1, import\.meta\.url\)/g

/** The platforms whose prebuilt native addons are kept. Those for phones and Windows would add 6 MB. */
const SUPPORTED_PLATFORMS = /^(linux-(x64|arm64)|darwin-.*)$/

/**
 * Dependency files to delete. Source maps are a third of the total size, and plots use only two weights of the PDF
 * font.
 */
const UNUSED_FILES = [
  'node_modules/**/*.map',
  // Duplicate builds, for CommonJS and for runtimes older than Node 20.
  'node_modules/@modelcontextprotocol/**/*.{cjs,cts}',
  'node_modules/@modelcontextprotocol/server/node_modules/@opentelemetry/api/build/esnext',
  'node_modules/csv-parse/dist',
  // Browser bundles.
  'node_modules/{@libp2p/*,@chainsafe/*,@multiformats/*,libp2p,datastore-*}/dist/index.min.js',
  'node_modules/protobufjs/dist',
  // Type declarations, which those of `swarm/client` never import. The compiler needs its own for the next build.
  'node_modules/!(@types|@typescript|typescript)/**/*.d.{ts,cts,mts}',
  // Documentation.
  'node_modules/**/{CHANGELOG.md,typedoc-urls.json}',
  'node_modules/pino/docs',
  // The Brotli encoder, which reading fonts does not need, and a second copy of embedded WebAssembly.
  'node_modules/{brotli,@chainsafe/as-sha256}/build',
  // Sources and tests.
  'node_modules/{zod,micro-eth-signer,micro-packed}/src',
  'node_modules/**/@noble/*/src',
  'node_modules/{@libp2p/*,@chainsafe/libp2p-*,@multiformats/*,libp2p,multiformats}/src',
  'node_modules/{bintrees,pino,abstract-level}/test',
  'node_modules/@fastify/busboy/{test,bench,benchmarks}',
  'node_modules/@expo-google-fonts/noto-sans/{[1-35789]*,*_Italic,*/*.png}'
]

/** Matches any other reference to a `.ts` file through `import.meta`. That file would be missing from the package. */
const OTHER_TS_REFERENCE = /import\.meta\.(?:dirname|url)[^\n]*\.ts['"`]/

function compile(...args: string[]): void {
  const tsc = join(ROOT, 'node_modules', 'typescript', 'bin', 'tsc')
  execFileSync(process.execPath, [tsc, ...args], { cwd: ROOT, stdio: 'inherit' })
}

/**
 * Rewrites the `.ts` script URLs in a built file to `.js`.
 * @throws Error if another reference to a `.ts` file remains
 */
function rewriteScriptUrls(file: string): void {
  const code = readFileSync(file, 'utf8')
  const renamed = code.replaceAll(SCRIPT_URL, "new URL('$2.js', import.meta.url)")
  const missed = OTHER_TS_REFERENCE.exec(renamed)
  if (missed !== null)
    throw new Error(`${file}: write new URL('FILE.ts', import.meta.url), which the build understands: ${missed[0]}`)
  if (renamed !== code) writeFileSync(file, renamed)
}

/**
 * npm packs dependencies as they are installed, so unused files must be deleted from node_modules. `npm ci` restores
 * them.
 */
function removeUnused(): void {
  for (const folder of globSync('node_modules/*/prebuilds/*', { cwd: ROOT }))
    if (!SUPPORTED_PLATFORMS.test(basename(folder))) rmSync(join(ROOT, folder), { recursive: true })
  for (const path of globSync(UNUSED_FILES, { cwd: ROOT })) rmSync(join(ROOT, path), { recursive: true, force: true })
}

/**
 * Writes the type declarations of `swarm/client`, and only those other declarations that they import.
 * @throws Error if they import an npm package
 */
function writeClientTypes(): void {
  const declarationsDir = mkdtempSync(join(tmpdir(), 'swarm-types-'))
  compile('--project', 'scripts/tsconfig.client.json', '--outDir', declarationsDir)
  const files = new Set(['node/app/client/index.d.ts'])
  for (const file of files) {
    const text = readFileSync(join(declarationsDir, file), 'utf8')
    for (const specifier of importsOf(text)) {
      if (!specifier.startsWith('.'))
        throw new Error(`${file}: users of swarm/client would need ${specifier} for its types`)
      files.add(join(dirname(file), specifier.replace(/\.ts$/, '.d.ts')))
    }
    mkdirSync(dirname(join(DIST, file)), { recursive: true })
    writeFileSync(join(DIST, file), text.replaceAll(/(from '\.[^']*)\.ts'/g, "$1.js'"))
  }
  rmSync(declarationsDir, { recursive: true })
}

rmSync(DIST, { recursive: true, force: true })
compile('--project', 'scripts/tsconfig.build.json')
for (const file of globSync('**/*.js', { cwd: DIST })) rewriteScriptUrls(join(DIST, file))
for (const file of globSync(COPIED_FILES, { cwd: ROOT, exclude: ['**/__pycache__/**', '**/golden/**', '**/_*.mjs'] })) {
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
