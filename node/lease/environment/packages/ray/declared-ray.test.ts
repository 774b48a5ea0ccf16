import test from 'ava'
import { projectFolder } from '../../project/_project.ts'
import { findProject } from '../../project/packages.ts'
import { RAY_VERSION } from '../../versions.ts'
import { declaredRay, declaredRayLines, wantsOtherRay, withRayVersion } from './declared-ray.ts'
import { parseRequirements } from '../requirements.ts'

const textsOf = (lines: readonly { text: string }[] = []): string[] => lines.map(({ text }) => text)

test('another Ray is wanted if a range excludes the managed one and allows 2.52 or later', (t) => {
  const other = ['==2.52.0', '==2.56.*', '~=2.56.0', '<2.53', '<=2.52', '>2.56.0,<2.57', `>${RAY_VERSION}`, '>=3']
  const managed = ['', '>=2.9', `==${RAY_VERSION}`, '~=2.40', '==2.51.2', '<2.52', '~=2.49.0', '>=1,<2']
  for (const range of other) t.true(wantsOtherRay(`ray[tune]${range}`, ''), range)
  for (const range of managed) t.false(wantsOtherRay(`ray[tune]${range}`, ''), range)
  t.false(wantsOtherRay('-c ray==2.56.1\nrays==2.56.1', ''))
})

test("--ray replaces the project's version, and neither it nor --with is optional", (t) => {
  const project = declaredRayLines({ lines: ['ray==2.56.1'] }).join('\n')
  t.deepEqual(textsOf(declaredRay(project, true)?.optional), ['ray==2.56.1'])
  for (const flag of [RAY_VERSION, 'none', '2.49.1']) t.false(wantsOtherRay(project, flag), flag)
  const text = withRayVersion(project, '2.53')
  t.true(wantsOtherRay(text, '2.53'))
  t.deepEqual(textsOf(declaredRay(text, true)?.required), ['ray==2.53.*', 'ray[default]>=2.52'])
  t.deepEqual(declaredRay(text, true)?.optional, [])
  t.deepEqual(parseRequirements(text), [], 'the version is only in a comment')
  const added = declaredRayLines({ lines: ['ray==2.53.7'], isRequired: true }).join('\n')
  t.true(wantsOtherRay(added, ''))
  t.deepEqual(textsOf(declaredRay(added, false)?.required), ['ray==2.53.7'])
})

test('a local version or a range in setup.py asks for another Ray, but adds no requirement', (t) => {
  const wants = (project: Parameters<typeof declaredRayLines>[0]): boolean =>
    wantsOtherRay(declaredRayLines(project).join('\n'), '')
  t.true(wants({ lines: ['ray'], preferred: '2.56.1' }))
  t.is(declaredRay(declaredRayLines({ lines: ['ray'], preferred: '2.56.1' }).join('\n'), false), undefined)
  t.false(wants({ lines: ['ray>=2.57'], preferred: '2.56.1' }))
  t.false(wants({ lines: ['ray'], preferred: '2.40.0' }))
  for (const buildFiles of ["['ray==2.53.0', 'a']", '  ray[tune] >=2.9, <2.57\n'])
    t.true(wants({ lines: [], buildFiles }))
  for (const buildFiles of ["['ray>=2']", "['xarray==2.53.0', 'xgboost-ray<2.57']", '"ray==2.40.0"'])
    t.false(wants({ lines: [], buildFiles }))
})

test("a project's Ray is declared with its hashes and constraints, and its requirement line has no version", async (t) => {
  const textOf = async (files: Record<string, string>): Promise<string> =>
    (await findProject(projectFolder(t, { ...files, 'a.py': 'import ray' }), ['python', 'a.py'])).packages?.text ?? ''
  const hash = 'a'.repeat(64)
  const hashed = await textOf({ 'requirements.txt': `ray==2.56.1 --hash=sha256:${hash}` })
  t.like(declaredRay(hashed, false)?.optional, [{ version: '2.56.1', hashes: [hash] }])
  const limited = await textOf({ 'requirements.txt': 'ray[data]\ntqdm\n-c limits.txt', 'limits.txt': 'ray<2.57' })
  const declared = await textOf({ 'pyproject.toml': '[project]\nname = "a"\ndependencies = ["ray[tune]==2.56.1"]' })
  const unlisted = await textOf({ 'requirements.txt': 'tqdm\n-c limits.txt', 'limits.txt': 'ray==2.53.0' })
  for (const text of [hashed, limited, unlisted, declared]) {
    t.true(wantsOtherRay(text, ''), text)
    t.false(parseRequirements(text).some((each) => /2\.5/.test(each.text)))
  }
})
