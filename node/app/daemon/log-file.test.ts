import { existsSync, mkdtempSync, readFileSync, rmSync, statSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import test, { type ExecutionContext } from 'ava'
import { nodeOutput } from './log-file.ts'

const LIMITS = { maxBytes: 1000, checkBytes: 100 }

function setUp(t: ExecutionContext) {
  const dir = mkdtempSync(join(tmpdir(), 'swarm-log-'))
  t.teardown(() => rmSync(dir, { recursive: true, force: true }))
  const lines: string[] = []
  const err = { write: (text: string) => void lines.push(text), isTerminal: true, width: 60, colors: {} } as never
  const file = join(dir, 'node.log')
  return { file, lines, output: nodeOutput(err, file, LIMITS) }
}

test('a node without a terminal writes to its log file, which takes no more than twice its limit', (t) => {
  const { file, lines, output } = setUp(t)
  output.line('before')
  output.moveToFile()
  t.false(output.isTerminal)
  for (let at = 0; at < 500; at++) output.line(`line ${at}`)
  t.deepEqual(lines, ['before\n'])
  t.true(statSync(file).size <= 1100 && statSync(`${file}.1`).size <= 1100)
  const kept = (readFileSync(`${file}.1`, 'utf8') + readFileSync(file, 'utf8')).trimEnd().split('\n')
  t.is(kept.at(-1), 'line 499')
  t.deepEqual(
    kept,
    Array.from({ length: kept.length }, (_, at) => `line ${500 - kept.length + at}`),
    'no line is lost between'
  )
})

test('a file that its user chose for the output is left alone', (t) => {
  const { file, output } = setUp(t)
  for (let at = 0; at < 500; at++) output.line('x')
  t.false(existsSync(file))
})

test('a log that cannot be written does not end the node', (t) => {
  const { file, output } = setUp(t)
  rmSync(join(file, '..'), { recursive: true })
  output.moveToFile()
  t.notThrows(() => output.line('lost'))
})
