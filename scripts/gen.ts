/**
 * `npm run gen`: writes all generated files. It compiles proto/*.proto to proto/gen/swarm.js and swarm.d.ts, which are
 * committed so that nodes need not compile the schema at each start. `config-docs.ts` writes the reference docs, and
 * `schemas.ts` the schemas for editors. `npm run check` verifies that all of them are up to date.
 */
import { globSync, mkdtempSync, mkdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { execa } from 'execa'
import { DOCUMENT_FILES, writeDocuments } from './config-docs.ts'
import { SCHEMA_FILES, writeSchemas } from './schemas.ts'
import { ROOT } from './root.ts'

/** The generated files in `FOLDER`. */
const FILES = ['swarm.js', 'swarm.d.ts']
const FOLDER = join(ROOT, 'proto', 'gen')

/** Every file that `npm run gen` writes, relative to the repository. */
export const GENERATED_FILES: readonly string[] = [
  ...FILES.map((file) => `proto/gen/${file}`),
  ...DOCUMENT_FILES,
  ...SCHEMA_FILES
]

/** Flags of pbjs. `--force-number` affects only the types; the codec switches Long off at run time. */
const PBJS_FLAGS = [
  '--target',
  'static-module',
  '--wrap',
  'esm',
  '--dts',
  '--root',
  'swarm',
  '--force-number',
  '--no-service',
  '--no-create',
  '--no-verify',
  '--no-delimited',
  '--no-typeurl'
]

/**
 * Patterns that strip `fromObject`, which is unused and a quarter of the code. pbjs can omit it only together with
 * `toObject`.
 */
const FROM_OBJECT = {
  code: /^( +)\w+\.fromObject = function[^]*?\n\1};\n\n/gm,
  type: /^ +\/\*\*\n(?: +\* .*\n)+ +\*\/\n +static fromObject.*\n\n/gm
}

/** Generates the files into a folder. If a .proto file is invalid, it throws execa's error with the pbjs message. */
export async function generate(folder: string): Promise<void> {
  mkdirSync(folder, { recursive: true })
  const sources = globSync('proto/*.proto', { cwd: ROOT }).sort()
  if (sources.length === 0) throw new Error('no .proto file in proto/')
  const pbjs = join(ROOT, 'node_modules', 'protobufjs-cli', 'bin', 'pbjs')
  const out = ['--out', join(folder, 'swarm.js'), ...sources]
  await execa(process.execPath, [pbjs, ...PBJS_FLAGS, ...out], { cwd: ROOT })
  // The types need the comments, but the code does not: they are half of its 950 kB, which every node keeps in memory.
  // So the code is generated again without comments. Its indentation, another third, is removed too.
  const types = readFileSync(join(folder, 'swarm.d.ts'), 'utf8')
  await execa(process.execPath, [pbjs, ...PBJS_FLAGS, '--no-comments', ...out], { cwd: ROOT })
  writeFileSync(join(folder, 'swarm.d.ts'), types.replaceAll(FROM_OBJECT.type, ''))
  const code = join(folder, 'swarm.js')
  writeFileSync(code, readFileSync(code, 'utf8').replaceAll(FROM_OBJECT.code, '').replaceAll(/^ +/gm, ''))
}

/** Names of the committed files that are out of date. */
export async function staleFiles(): Promise<string[]> {
  const folder = mkdtempSync(join(tmpdir(), 'swarm-gen-'))
  try {
    await generate(folder)
    return FILES.filter((file) => readOrEmpty(join(folder, file)) !== readOrEmpty(join(FOLDER, file)))
  } finally {
    rmSync(folder, { recursive: true })
  }
}

function readOrEmpty(file: string): string {
  try {
    return readFileSync(file, 'utf8')
  } catch {
    return ''
  }
}

if (import.meta.main) {
  await generate(FOLDER)
  writeDocuments()
  writeSchemas()
  console.log(`wrote ${GENERATED_FILES.join(', ')}`)
}
