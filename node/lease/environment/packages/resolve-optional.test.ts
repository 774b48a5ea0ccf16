import test from 'ava'
import { pinningProject, sourceFinder } from './own-source.ts'
import { parseRequirements } from './requirements.ts'
import {
  indexId,
  NO_FILE,
  type Terms,
  termsLine,
  optionalRequirementsIn,
  withOptionalRequirements
} from './optional-requirements.ts'
import { resolveOptional } from './resolve-optional.ts'

const NONE = 'we can conclude that your requirements are unsatisfiable.'
const A = 'a'.repeat(64)
const B = 'b'.repeat(64)
const LAB = 'https://lab.example/simple'

/** Resolves with a double of uv, which fails for the first of `problems` that is asked for, or has version 9.0 of all. */
async function resolve(text: string, problems: Record<string, string> = {}, pip: Record<string, string> = {}) {
  const ask: Parameters<typeof resolveOptional>[0]['ask'] = async (all) => {
    const lines = all.filter(({ isConstraint }) => isConstraint !== true)
    const [, output] = Object.entries(problems).find(([line]) => lines.some((each) => each.text === line)) ?? []
    if (output !== undefined) return { output: `error: No solution found\n  cause: Because ${output}, ${NONE}` }
    return { result: lines.map(({ name }) => ({ name, version: '9.0', marker: '', hashes: [A] })) }
  }
  const host = { ask, askAlone: ask, findSource: sourceFinder(pip), installed: new Map([['ray', '2.60.0']]) }
  const found = await resolveOptional(host, parseRequirements(text), optionalRequirementsIn(text)!)
  return { ...found, texts: found.requirements.map((each) => each.text) }
}

const project = (terms: Terms, ...lines: string[]): string =>
  withOptionalRequirements('', [termsLine(terms), ...lines].join('\n'))

test('what cannot be had gets another version or is left out, and the rest is installed', async (t) => {
  const text = withOptionalRequirements(
    '',
    'humanize[x]==4.8 ; python_version > "3.8"\nprivate==1\nsklearn\ntqdm\na<2\nb\n'
  )
  const { texts, changes } = await resolve(text, {
    'humanize[x]==4.8 ; python_version > "3.8"': 'there is no version of humanize==4.8 and you require humanize==4.8',
    'private==1': 'private was not found in the package registry and you require private==1',
    sklearn: 'all versions of sklearn have no usable wheels\n         and you require sklearn',
    'a<2': 'b depends on a>=2 and you require a<2 and b'
  })
  t.deepEqual(texts, ['humanize[x] ; python_version > "3.8"', 'tqdm', 'a', 'b'])
  t.deepEqual(changes, ['humanize', 'private', 'sklearn', 'a'])
})

test('of two ranges that exclude each other, the first holds', async (t) => {
  const found = await resolve(withOptionalRequirements('', 'a>=2\na<2'), { 'a<2': 'you require a>=2 and a<2' })
  t.like(found, { texts: ['a>=2', 'a'], changes: ['a'] })
})

test('of two pins that conflict, one yields', async (t) => {
  const problems = { 'app==9.0': 'app==9.0 depends on tool>=2 and you require app==9.0 and tool==1' }
  t.like(await resolve(project({}, 'app==9.0', 'tool==1'), problems), { texts: ['app', 'tool==1'] })
})

test('a locked version is never replaced, not even as a dependency', async (t) => {
  const gone = { 'lab==1': 'there is no version of lab==1 and you require lab==1' }
  await t.throwsAsync(resolve(project({ isLocked: true, needed: ['lab'] }, 'lab==1'), gone), { message: /needs lab/ })
  t.like(await resolve(project({ isLocked: true }, 'lab==1'), gone), {
    changes: ['lab'],
    requirements: [{ text: 'lab==1', isConstraint: true }]
  })
})

test('lines that the user has named stay as they are', async (t) => {
  const text = withOptionalRequirements('jupyterlab==99', 'tqdm\n')
  t.is(optionalRequirementsIn(text)?.start, 3)
  const problems = { 'jupyterlab==99': 'there is no version of jupyterlab==99 and you require jupyterlab==99' }
  await t.throwsAsync(resolve(text, problems), { message: /jupyterlab==99/ })
  t.is(optionalRequirementsIn('tqdm\n'), undefined)
})

test('a package that the program needs fails the job by name, also through a dependency', async (t) => {
  const unknown = { 'lab==1': 'lab was not found in the package registry and you require lab==1' }
  await t.throwsAsync(resolve(project({ needed: ['lab'] }, 'lab==1'), unknown), { message: /needs lab, .*not found/ })
  const text = project({ needed: ['trainer'], absent: ['scorer'] }, 'trainer==2', '-c scorer<0')
  const barred = { 'trainer==2': 'trainer==2 depends on scorer<0 and you require trainer==2' }
  await t.throwsAsync(resolve(text, barred), { message: /needs trainer, .*depends on scorer/ })
})

test('a package of another index is installed only with its hash, or by a provider that has that index', async (t) => {
  const lab = (hash: string, needed = ['lab'], source: object = { pinned: indexId(LAB) }): string =>
    project({ needed, sources: [{ lines: 1, ...source }] }, `lab==1 --hash=sha256:${hash}`, 'tqdm')
  t.is(optionalRequirementsIn(lab(A))?.start, 3, 'the lines before this one are bound to their source')
  t.deepEqual((await resolve(lab(A))).changes, [])
  const other = { 'lab==1': 'there is no version of lab==1 and you require lab==1' }
  for (const [hash, problems] of [
    [B, {}],
    [NO_FILE, {}],
    [A, other]
  ] as const) {
    await t.throwsAsync(resolve(lab(hash), problems), { message: /needs lab, / })
    t.like(await resolve(lab(hash, []), problems), {
      texts: ['tqdm', 'lab<0'],
      changes: ['lab']
    })
  }
  const own = { PIP_INDEX_URL: 'https://me:secret@lab.example/simple/' }
  t.deepEqual((await resolve(lab(NO_FILE), other, own)).texts, ['lab', 'tqdm'])
  const beside = { PIP_EXTRA_INDEX_URL: LAB }
  t.regex(pinningProject((await resolve(lab(NO_FILE), {}, beside)).requirements) ?? '', /url = "https:..lab\.example/)
  await t.notThrowsAsync(resolve(lab(NO_FILE, ['lab'], { extra: [indexId(LAB)] }), {}, beside))
  await t.throwsAsync(resolve(lab(NO_FILE, ['lab'], { main: [indexId(LAB)] }), {}, beside), { message: /needs lab/ })
})
