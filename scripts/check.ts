/**
 * `npm run check`: runs all checks, even if some fail, and prints how long each took. `--without-tests` skips the unit
 * tests, for CI, which runs them with `npm test`.
 */
import { join } from 'node:path'
import { execa } from 'execa'
import { staleDocuments } from './config-docs.ts'
import { staleFiles } from './gen.ts'
import { staleSchemas } from './schemas.ts'
import { pythonProblems } from './python-checks.ts'
import { packagesInstalled } from './setup/packages.mjs'
import { checkLockfile, readLockfile } from './lockfile.ts'
import { nativeProblems } from './native.ts'
import { ROOT } from './root.ts'

/** A check. `run` returns one message per problem. */
interface Check {
  name: string
  run: () => string[] | Promise<string[]>
}

const CHECKS: Check[] = [
  {
    name: 'npm packages',
    run: () =>
      packagesInstalled(ROOT) ? [] : ['package-lock.json has others than node_modules: run `npm ci --ignore-scripts`']
  },
  { name: 'lockfile', run: () => checkLockfile(readLockfile()) },
  { name: 'lint', run: () => runTool('oxlint', ['--type-aware', '--deny-warnings']) },
  { name: 'lint plugins', run: () => runTool('biome', ['lint', '.']) },
  { name: 'types', run: () => runTool('tsc', ['--project', '.']) },
  { name: 'Python: lint and types', run: pythonProblems },
  { name: 'C: warnings', run: nativeProblems },
  { name: 'format', run: () => runTool('biome', ['format', '--reporter=summary', '.']) },
  {
    name: 'generated code',
    run: async () => (await staleFiles()).map((file) => `proto/gen/${file} is out of date: run \`npm run gen\``)
  },
  { name: '.env.example and generated docs', run: staleDocuments },
  { name: 'schemas for editors', run: staleSchemas },
  { name: 'unit tests, with the rules for imports', run: unitTests }
]

/** Runs a tool from node_modules/.bin. If it fails, returns its output as the problem. */
async function runTool(name: string, args: string[]): Promise<string[]> {
  const { failed, all, message } = await execa(join(ROOT, 'node_modules', '.bin', name), args, {
    cwd: ROOT,
    all: true,
    reject: false
  })
  return failed ? [all === '' ? (message ?? name) : all] : []
}

async function unitTests(): Promise<string[]> {
  const { exitCode } = await execa(process.execPath, [join(ROOT, 'scripts', 'test.ts'), 'unit'], {
    cwd: ROOT,
    stdio: 'inherit',
    reject: false
  })
  return exitCode === 0 ? [] : ['see above']
}

const selectedChecks = process.argv.includes('--without-tests') ? CHECKS.filter(({ run }) => run !== unitTests) : CHECKS
const failed: string[] = []
for (const { name, run } of selectedChecks) {
  const started = performance.now()
  const problems = await run()
  const seconds = ((performance.now() - started) / 1000).toFixed(1)
  console.log(`${problems.length === 0 ? '✓' : '✗'} ${name}  ${seconds} s`)
  for (const text of problems) console.log(text.replaceAll(/^/gm, '    '))
  if (problems.length > 0) failed.push(name)
}
console.log(failed.length === 0 ? 'check: everything is fine' : `check: failed: ${failed.join(', ')}`)
process.exitCode = failed.length === 0 ? 0 : 1
