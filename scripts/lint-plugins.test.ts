import { mkdtemp, rm, writeFile } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import test, { type ExecutionContext } from 'ava'
import { execa } from 'execa'
import { ROOT } from './root.ts'

/** Lints the statements with the repository's configuration. Returns the exit code and the plugin's messages. */
async function lint(t: ExecutionContext, statements: string[]): Promise<{ exitCode?: number; messages: string[] }> {
  const folder = await mkdtemp(join(tmpdir(), 'swarm-lint-'))
  t.teardown(() => rm(folder, { recursive: true }))
  await writeFile(join(folder, 'sample.ts'), statements.join(';\n'))
  const biome = join(ROOT, 'node_modules', '.bin', 'biome')
  const args = ['lint', `--config-path=${ROOT}`, '--vcs-enabled=false', '--reporter=github', 'sample.ts']
  const { exitCode, stdout } = await execa(biome, args, { cwd: folder, reject: false })
  return { exitCode, messages: stdout.split('\n').filter((line) => line.startsWith('::error title=plugin')) }
}

test('an object literal that is spread into another one is refused', async (t) => {
  const { exitCode, messages } = await lint(t, ['const options = { ...{ a, b }, c }'])
  t.is(exitCode, 1)
  t.is(messages.length, 1)
  t.regex(messages[0] ?? '', /Write its properties directly/)
})

test('a declaration that destructures an array literal is refused', async (t) => {
  const statements = [
    'const [a, b] = [x, y]',
    'const [{ channels }, { channel }] = [this, effect]',
    'let [c, d]: [string[], number] = [[...x], 0]',
    'const [e, f] = [x, y] as const',
    'for (let [i, j] = [0, 0]; i < j; i++) {}'
  ]
  const { exitCode, messages } = await lint(t, statements)
  t.is(exitCode, 1)
  t.is(messages.length, statements.length)
  for (const message of messages) t.regex(message, /Write one declaration per line/)
})

test('swaps, conditional spreads and arrays of unknown length are accepted', async (t) => {
  const result = await lint(t, [
    '[a, b] = [b, a]',
    'const options = { ...(a ? { b } : {}), ...(a && { b }), ...given({ a }) }',
    "const argv = ['ls', ...['-w', width]]",
    'const [file, ...args] = [...prefix, ...command]',
    'const [c, d] = await Promise.all([x, y])',
    'const [e, f] = [x, y].map(Number)'
  ])
  t.deepEqual(result, { exitCode: 0, messages: [] })
})

test("the pathname of a module's URL is refused, and that of a request is accepted", async (t) => {
  const statements = ["new URL('a.py', import.meta.url).pathname", "new URL(import.meta.resolve('a')).pathname"]
  const { messages } = await lint(t, [...statements, 'new URL(request.url).pathname'])
  t.is(messages.length, statements.length)
  for (const message of messages) t.regex(message, /fileURLToPath/)
})
