/** `swarm map` with random inputs, names, outputs and printing equals a plain loop over the same program. */
import { hash } from 'node:crypto'
import { cpSync, existsSync, mkdirSync, readdirSync, readFileSync, rmSync, statSync, writeFileSync } from 'node:fs'
import { dirname, join, relative } from 'node:path'
import { gunzipSync } from 'node:zlib'
import { execa } from 'execa'
import { createRng, type Rng } from '../../protocol/rng.ts'
import { stage } from '../local/_shared-stage.ts'
import { NEEDS, test as it } from '../local/_stage.ts'
import { seeds } from './_seeds.ts'

const PROGRAM = readFileSync(new URL('map_program.py', import.meta.url), 'utf8')
const IN_NAMES = [...Array.from('ab1 \'"$`\\*?[;&|<>()#~!%=é\n\t'), '{}', '$(id)', '${HOME}', '$&', '😀']
const IN_LINES = [...Array.from('ab1 ,"\t\v\f\x1c\x85\u2028é\u010a'), '😀']
/** How the program is typed, and what a person would write in a loop, where `$1` is the input. */
const NAMED: ReadonlyArray<[typed: string[], inLoop: string]> = [
  [['python', 'main.py', 'once', '{}'], '"$1"'],
  [['python main.py once {}'], '"$1"'],
  [[`python main.py once "{}" 'x{}y' "a {} b"`], '"$1" "x$1y" "a $1 b"'],
  [['sh', '-ec', `: "it's"; python main.py once '{}' --out={}.x`], '"$1" --out="$1".x'],
  [['python main.py once "$(printf %s {})"'], '"$(printf %s "$1")"']
]
const LOOP: [string[], string] = [['python', 'main.py', 'loop'], '"$1"']

interface Piece {
  word: string
  /** The content of its file. */
  content?: string | undefined
}

interface Inputs {
  kind: 'words' | 'files' | 'lines'
  typed: string[]
  files: Record<string, string | Buffer>
  pieces: Piece[]
}

interface Results {
  output: string
  /** A line for each file, without the folder that keeps pieces apart. */
  files: string[]
  failed: number[]
}

function pick<T>(rng: Rng, options: readonly T[]): T {
  return options[rng.below(options.length)] as T
}

function several<T>(rng: Rng, least: number, most: number, make: (at: number) => T): T[] {
  return Array.from({ length: least + rng.below(most - least + 1) }, (_, at) => make(at))
}

function textOf(rng: Rng, parts: readonly string[]): string {
  return several(rng, 0, 6, () => pick(rng, parts)).join('')
}

function words(rng: Rng): Inputs {
  // Those others would make a pattern of a word.
  const parts = IN_NAMES.filter((part) => !/[*?[{]/.test(part))
  const typed = several(rng, 1, 5, () => `w${textOf(rng, parts)}`)
  const all = [...typed, '08', '09', '10']
  return { kind: 'words', typed: [...typed, '08..10'], files: {}, pieces: all.map((word) => ({ word })) }
}

function files(rng: Rng): Inputs {
  const pieces = several(rng, 1, 7, (at) => ({
    word: `in/${at}${textOf(rng, IN_NAMES)}`,
    content: textOf(rng, [...IN_LINES, '\n', '\r\n'])
  }))
  const typed = pick(rng, [['in/*'], pieces.map(({ word }) => word)])
  return { kind: 'files', typed, files: Object.fromEntries(pieces.map(({ word, content }) => [word, content])), pieces }
}

function lines(rng: Rng): Inputs {
  const isTable = rng.below(2) === 0
  const hasHeader = rng.below(2) === 0
  const chunk = 1 + rng.below(4)
  const end = pick(rng, ['\n', '\r\n'])
  const field = (): string => `"${textOf(rng, [...IN_LINES, '\n']).replaceAll('"', '""')}"`
  const rows = several(rng, 2, 12, () => `${isTable ? `${field()},${field()}` : textOf(rng, IN_LINES)}${end}`)
  const text = `${rows.join('')}${pick(rng, ['', 'last'])}`
  if (text.endsWith('last')) rows.push('last\n')
  const header = hasHeader ? rows.shift() : ''
  const pieces: Piece[] = []
  while (rows.length > 0) pieces.push({ word: 'chunk', content: header + rows.splice(0, chunk).join('') })
  const name = isTable ? 'table.csv' : 'lines.txt'
  const saved = pick(rng, [text, text, Buffer.from(`\ufeff${text}`, 'utf16le')])
  const typed = [name, '--chunk', String(chunk), ...(hasHeader ? ['--header'] : [])]
  return { kind: 'lines', typed, files: { [name]: saved }, pieces }
}

function write(folder: string, contents: Record<string, string | Buffer>): void {
  for (const [name, content] of Object.entries(contents)) {
    mkdirSync(dirname(join(folder, name)), { recursive: true })
    writeFileSync(join(folder, name), content)
  }
}

function filesIn(folder: string): string[] {
  if (!existsSync(folder)) return []
  const files = readdirSync(folder, { recursive: true, withFileTypes: true }).filter((entry) => entry.isFile())
  return files.map(({ parentPath, name }) => relative(folder, join(parentPath, name)))
}

function describe(folder: string, name: string): string {
  const content = readFileSync(join(folder, name))
  // The header of gzip has the time.
  return `${name.replace(/^piece-\d+\//, '')} ${hash('sha1', name.endsWith('.gz') ? gunzipSync(content) : content)}`
}

/** Runs the program for each piece in a fresh copy of its folder. */
async function plainLoop(program: string, pieces: readonly Piece[], args: string): Promise<Results> {
  const outputs: Uint8Array[] = []
  const results: Results = { output: '', files: [], failed: [] }
  const cwd = `${program}-work`
  const saved = `${program}-output`
  for (const [at, { word, content }] of pieces.entries()) {
    cpSync(program, cwd, { recursive: true })
    mkdirSync(saved)
    if (content !== undefined) write(cwd, { [word]: content })
    await execa('find', [cwd, '-exec', 'touch', '-d', '@0', '{}', '+'])
    const { failed, stdout } = await execa('bash', ['-c', `python3 main.py once ${args}`, '_', word], {
      cwd,
      env: { SWARM_OUTPUT: saved },
      input: content ?? `${word}\n`,
      reject: false,
      encoding: 'buffer',
      stripFinalNewline: false
    } as const)
    if (failed) results.failed.push(at + 1)
    else {
      outputs.push(stdout)
      for (const folder of [cwd, saved])
        for (const name of filesIn(folder))
          if (statSync(join(folder, name)).mtimeMs > 0) results.files.push(describe(folder, name))
    }
    for (const folder of [cwd, saved]) rmSync(folder, { recursive: true })
  }
  return { ...results, output: hash('sha1', Buffer.concat(outputs)), files: results.files.sort() }
}

function resultsIn(output: string): Results {
  const folder = join(output, 'files')
  const logs = filesIn(join(output, 'failed')).filter((name) => /^piece-\d+\.log$/.test(name))
  const explained = logs.filter((name) =>
    /Traceback[^]*piece is bad/.test(readFileSync(join(output, 'failed', name), 'utf8'))
  )
  return {
    output: hash('sha1', readFileSync(join(output, 'results.txt'))),
    files: filesIn(folder)
      .map((name) => describe(folder, name))
      .sort(),
    failed: explained.map((name) => Number(/\d+/.exec(name)?.[0])).sort((a, b) => a - b)
  }
}

it(`${NEEDS} a map equals a plain loop over the same program`, async (t) => {
  // A loop that prints and fails, odd names in a shell line, chunks with a header, and a file that stays open.
  for (const seed of seeds(t, [8, 16, 4, 7])) {
    const rng = createRng(seed)
    const inputs = pick(rng, [words, files, files, lines, lines])(rng)
    const [command, args] = pick(rng, [
      LOOP,
      LOOP,
      pick(rng, NAMED),
      pick(rng, NAMED),
      [['python main.py once'], '']
    ] as const)
    const kept = pick(rng, ['', '', 'append', 'write', 'gzip'])
    const logs = rng.below(2) === 0
    const failures = pick(rng, [0, 0, 0.2])
    const plan = { seed, kind: inputs.kind, isTable: 'table.csv' in inputs.files, kept, logs, failures }
    const folder = stage.folder(PROGRAM)
    const output = stage.output()
    write(folder, { 'plan.json': JSON.stringify(plan), 'sent.txt': 'as it was sent\n' })
    const expected = await plainLoop(folder, inputs.pieces, args)

    write(folder, inputs.files)
    const flags = ['--name', `map-${seed}`, '--cpus', '1', '--memory', '400MB', '--output', output, '--json']
    const typed = [...inputs.typed, '--', ...command]
    const { code, stdout, stderr } = await stage.start(stage.requester, ['map', ...flags, ...typed], folder).ended
    const about = `seed ${seed}: ${JSON.stringify({ typed, plan })}\n${stdout}${stderr}`
    t.is(code, expected.failed.length === 0 ? 0 : 1, about)
    t.deepEqual(resultsIn(output), expected, about)
    rmSync(output, { recursive: true })
  }
})
