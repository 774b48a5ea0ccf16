import { readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import test, { type ExecutionContext } from 'ava'
import { execa } from 'execa'
import { makeWheels } from '../_index.ts'
import { findEnvironment } from '../environment.ts'
import { projectFolder } from '../project/_project.ts'
import { parsePylock } from './pylock.ts'
import { parseRequirements } from './requirements.ts'
import { uvFiles } from './resolver-files.ts'
import { resolveSources, resolveWheels, NO_WHEEL_LIST_FILE } from './uv-resolve.ts'
import { termsLine, optionalRequirementsIn, withOptionalRequirements } from './optional-requirements.ts'
import { resolveOptional, type ResolverHost } from './resolve-optional.ts'

const environment = await findEnvironment()
const it = environment === undefined ? test.skip : test
const NEEDS = '[needs the managed Python environment]'
const BASE = new Map(Object.entries({ ray: '1', dep: '3' }))
const WHEELS = [
  ...['1', '2', '3'].map((version) => ({ name: 'dep', version })),
  { name: 'app', version: '1', needs: 'dep<2' },
  { name: 'tool', version: '1', needs: 'gone' },
  { name: 'ray', version: '1', needs: 'dep>=2' }
]

async function resolve(t: ExecutionContext, lines: string, wheels = WHEELS) {
  const links = projectFolder(t, {})
  makeWheels(
    links,
    wheels.map((each) => ({ ...each, sizeBytes: 0 }))
  )
  const ask: ResolverHost['ask'] = async (some) => {
    const cwd = projectFolder(t, uvFiles(some, BASE, undefined, ''))
    const script = resolveSources(` --no-config --no-cache --no-index -f ${links}`, false)
    const env = { BUILD: cwd, PATH: process.env['PATH'] }
    const end = await execa('sh', ['-c', script, environment!.python], {
      cwd,
      env,
      extendEnv: false,
      all: true,
      reject: false
    })
    return end.failed ? { output: end.all } : { result: parsePylock(end.stdout) }
  }
  const text = withOptionalRequirements('', `${termsLine({ needed: ['app', 'dep'] })}\n${lines}`)
  return await resolveOptional(
    { ask, askAlone: ask, findSource: () => undefined, installed: BASE },
    parseRequirements(text),
    optionalRequirementsIn(text)!
  )
}

it(`${NEEDS} a version that Ray allows is kept when another package cannot be installed`, async (t) => {
  const { lock } = await resolve(t, 'dep==2\ntool')
  t.deepEqual(
    lock.map(({ name, version }) => `${name} ${version}`),
    ['dep 2', 'ray 1']
  )
})

it(`${NEEDS} an error that is due to Ray names the whole conflict and --ray none`, async (t) => {
  await t.throwsAsync(resolve(t, 'app'), {
    message: /conflict with Ray;.*--ray none(?=.*dep<2)(?=.*dep>=2).*unsatisfiable\. .*--ray VERSION/
  })
  await t.throwsAsync(resolve(t, 'app', WHEELS.slice(0, -1)), {
    message: /index lacks its Ray.*dep==3 .*--ray none.*dep<2/
  })
})

it(`${NEEDS} a release without a wheel is listed for a build, unless it needs a newer Python`, async (t) => {
  const cwd = projectFolder(t, uvFiles(parseRequirements('dep'), BASE, undefined, ''))
  makeWheels(join(cwd, 'dep'), [{ name: 'dep', version: '1', sizeBytes: 0 }])
  const files = {
    'dep-1-py3-none-any.whl': '3.8',
    'dep-2.tar.gz': '3.8',
    'dep-3.tar.gz': '3.20',
    'dep-3-cp320-cp320-manylinux2014_x86_64.whl': '3.20'
  }
  const links = Object.entries(files).map(
    ([name, python]) => `<a href="${name}" data-requires-python="&gt;=${python}">${name}</a>`
  )
  writeFileSync(join(cwd, 'dep', 'index.html'), links.join(''))
  const flags = ` --no-config --no-cache --default-index file://${cwd}`
  const env = { BUILD: cwd, TMPDIR: cwd, PATH: process.env['PATH'] }
  await execa('sh', ['-c', resolveWheels(flags, flags, true), environment!.python], { env, extendEnv: false })
  t.is(readFileSync(join(cwd, NO_WHEEL_LIST_FILE), 'utf8'), 'dep==2\n')
})
