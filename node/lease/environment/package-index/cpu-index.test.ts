import { join } from 'node:path'
import test from 'ava'
import { CPU_INDEX } from '../../../../protocol/fit/indexes.ts'
import { serveIndex } from '../_index.ts'
import { A, never } from '../_layers.ts'
import {
  indexId,
  optionalRequirementsIn,
  termsLine,
  withOptionalRequirements
} from '../packages/optional-requirements.ts'
import { sourceFinder } from '../packages/own-source.ts'
import { parseRequirements } from '../packages/requirements.ts'
import { resolveOptional } from '../packages/resolve-optional.ts'
import { projectFolder } from '../project/_project.ts'
import { withCpuIndex } from './cpu-index.ts'

const ID = indexId(CPU_INDEX)
const TERMS = termsLine({ needed: ['torch'], isLocked: true, explicit: [ID], sources: [{ lines: 1, pinned: ID }] })
const TEXT = withOptionalRequirements('', `${TERMS}\ntorch==2.9.0`)

test('the CPU index is used only if it is preferred, allowed, reachable and has the version', async (t) => {
  const names = ['x86_64', 'aarch64'].map((arch) => `torch-2.9.0+cpu-cp311-cp311-manylinux_2_28_${arch}.whl`)
  const dir = projectFolder(t, Object.fromEntries(names.map((name) => [name, 'x'])))
  const wheel = { name: 'torch', version: '2.9.0+cpu', sizeBytes: 1, sha256: A }
  const server = await serveIndex(names.map((name) => ({ ...wheel, file: join(dir, name) })))
  t.teardown(server.close)
  const settings = async () => ({ env: {}, readOnly: [] })
  const find = async (text: string, indexes = [`${CPU_INDEX}=${server.settings.PIP_INDEX_URL}`]) =>
    await withCpuIndex({ settings, indexes }, {}, text, never)
  t.deepEqual(await find(TEXT), { extraIndexes: [CPU_INDEX] })
  t.deepEqual(await find('torch==2.9.0'), {})
  t.deepEqual(await find(TEXT, []), {})
  t.deepEqual(await find(TEXT.replace('2.9.0', '2.8.0')), {})
  await server.close()
  t.deepEqual(await find(TEXT), {})
})

test('a provider without the CPU index takes the same version from its own', async (t) => {
  for (const index of [CPU_INDEX, undefined]) {
    const ask = async () => ({ result: [] })
    const findSource = sourceFinder(index === undefined ? {} : { PIP_EXTRA_INDEX_URL: index })
    const host = { ask, askAlone: ask, findSource, installed: new Map<string, string>() }
    const { requirements } = await resolveOptional(host, parseRequirements(TEXT), optionalRequirementsIn(TEXT)!)
    t.like(requirements, [{ text: 'torch==2.9.0', index }])
  }
})
