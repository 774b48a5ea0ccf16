import { execFile } from 'node:child_process'
import { mkdtempSync, readFileSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { promisify } from 'node:util'
import test from 'ava'
import { bundle } from './bundle.ts'
import { ROOT } from './root.ts'

const run = promisify(execFile)

test('the bundle of a clone answers as the clone does, and finds its programs where they are', async (t) => {
  const to = mkdtempSync(join(ROOT, 'node_modules', '.cache', 'bundle-'))
  t.teardown(() => rmSync(to, { recursive: true, force: true }))
  const { inputs } = await bundle(ROOT, 'node/app/cli/entry.ts', to)
  const entry = JSON.stringify(join(to, 'entry.js'))
  const answerOf = async (...argv: string[]): Promise<string> => {
    const program = `const { runCommand } = await import(${entry}); await runCommand(${JSON.stringify(argv)}, false)`
    return (await run(process.execPath, ['--input-type=module', '-e', program])).stdout
  }
  t.regex(await answerOf('--version'), /^\d+\.\d+\.\d+/)
  const dir = mkdtempSync(join(tmpdir(), 'swarm-bundle-'))
  t.teardown(() => rmSync(dir, { recursive: true, force: true }))
  t.regex(await answerOf('config', '--json', '--data-dir', dir), /"maxConnections"/)

  // Each of these would take a MiB or more of every idle node.
  const start = [...readFileSync(join(to, 'main.js'), 'utf8').matchAll(/"\.\/(chunk-\w+\.js)"/g)]
    .map(([, chunk = '']) => readFileSync(join(to, chunk), 'utf8'))
    .join('\n')
  t.true(start.includes('Invalid PeerData'), 'libp2p is loaded at the start')
  for (const text of ['ExecaError', 'TAR_ENTRY_ERROR', 'EIP712Domain']) t.false(start.includes(text), text)

  const packages = new Set(Object.keys(inputs).map((path) => /.*node_modules\/([^/]+)/.exec(path)?.[1]))
  t.true(packages.has('libp2p'))
  for (const name of ['pdfkit', 'fontkit', '@expo-google-fonts']) t.false(packages.has(name), `only plots need ${name}`)

  // Nothing tells a package where its own files are, once it is in the bundle.
  const asks = Object.keys(inputs).filter(
    (path) =>
      path.includes('node_modules') &&
      /^[^*/]*import\.meta\.(url|dirname)/m.test(readFileSync(join(ROOT, path), 'utf8'))
  )
  t.deepEqual(asks, [])
})
