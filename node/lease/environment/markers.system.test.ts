import test from 'ava'
import { A, never, testEnvironments } from './_layers.ts'
import { findEnvironment } from './environment.ts'
import { LayerErrorCode } from './errors.ts'
import { digestOfText } from './layers/layers.ts'
import { lockedPackage } from './packages/locked.ts'

const environment = await findEnvironment()
const real = environment === undefined ? test.skip : test
const NEEDS = environment === undefined ? ' [needs the managed Python environment: npm run setup]' : ''

real(`a lock file can have a line for each version of Python, and versions with which Ray runs${NEEDS}`, async (t) => {
  const { python = '', rayVersion = '' } = environment ?? {}
  const layers = await (await testEnvironments(t, undefined, python)).open()
  const use = async (requirement: string) => {
    const [name = ''] = requirement.split('==')
    // With another hash, the provider's version would count as another build.
    const [hash = A] = lockedPackage(name)?.hashes ?? []
    const line = (text: string, marker: string) => `${text} ; ${marker} --hash=sha256:${hash}\n`
    const other = line(`${name}==0.1`, 'python_full_version < "3"')
    const text = `${other}${line(requirement, 'python_full_version >= "3"')}`
    const file = { text, digest: digestOfText(text) }
    const lock = await layers.locks.find(file, () => {}, never)
    return await layers.use({ lock, text, requirements: file.digest, lease: 'l', isForeign: false }, () => {}, never)
  }
  t.false((await use(`ray==${rayVersion}`)).wasBuilt)
  t.false((await use('packaging==25.0')).wasBuilt, 'Ray needs 24.2 or newer, whichever version it came with')
  const ray = { code: LayerErrorCode.clash, message: /ray==2\.0 conflicts with/ }
  await t.throwsAsync(use('ray==2.0'), ray)
  const packaging = {
    code: LayerErrorCode.clash,
    message: /packaging==20\.0 conflicts with Ray .*, which needs packaging>=24/
  }
  await t.throwsAsync(use('packaging==20.0'), packaging)
})
