import { copyFile, mkdtemp, readFile, rm, stat, writeFile } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import test from 'ava'
import { ownerName, unavailableReason } from '../../../machine/privileged/_lab.ts'
import { createPrivileged } from '../../../machine/privileged/privileged.ts'
import { readOnlyPaths } from '../../sandbox/spec.ts'
import { makeWheels, serveIndex } from '../_index.ts'
import { never } from '../_layers.ts'
import { findEnvironment } from '../environment.ts'
import { digestOfText, Layers } from './layers.ts'
import { whyNoUv } from '../packages/uv.ts'
import type { WheelMembers } from './wheel-gathering.ts'

const MIB = 2 ** 20
const environment = await findEnvironment()
const lacks = environment === undefined ? 'the managed Python environment: npm run setup' : whyNoUv(environment)
const reason = lacks ?? (await unavailableReason())
const it = reason === '' ? test.serial : test.skip
const NEEDS = `[needs root, cgroups, bubblewrap, uv${reason === '' ? '' : `: ${reason}`}]`

const [X64, ARM] = ['x86_64', 'aarch64'].map((machine) => `py3-none-manylinux_2_17_${machine}`) as [string, string]

const folder = await mkdtemp(join(tmpdir(), 'swarm-wheels-'))
const wheels =
  reason === ''
    ? makeWheels(join(folder, 'index'), [
        { name: 'large', version: '1.0', sizeBytes: 17 * MIB, hidesSize: true },
        { name: 'small', version: '1.0', sizeBytes: 1000 },
        { name: 'both', version: '1.0', sizeBytes: 1000, tag: X64, needs: 'small; platform_machine == "aarch64"' },
        { name: 'both', version: '1.0', sizeBytes: 1000, tag: ARM, needs: 'small; platform_machine == "aarch64"' },
        { name: 'both', version: '2.0', sizeBytes: 1000, tag: X64 }
      ])
    : []
test.after.always(async () => await rm(folder, { recursive: true, force: true }))

/** Builds an environment of a host with these packages from an index of its own. */
async function build(
  host: string,
  text: string,
  bytesPerSecond: number,
  { architectures, ...others }: { members?: WheelMembers; architectures?: string[] } = {}
) {
  const index = await serveIndex(wheels, bytesPerSecond)
  const layers = new Layers({
    dir: join(folder, host),
    maxBytes: 1000 * MIB,
    privileged: createPrivileged({ owner: ownerName(), stateDir: join(folder, 'state') }),
    environment: environment!,
    readOnly: readOnlyPaths(environment!),
    settings: async () => ({ env: index.settings, readOnly: [] }),
    wallMs: () => Date.now(),
    onChange: () => {}
  })
  const lines: string[] = []
  try {
    await layers.open()
    const digest = digestOfText(text)
    const lock = await layers.locks.find({ digest, text, ...(architectures && { architectures }) }, () => {}, never)
    const want = { lock, text, requirements: digest, lease: 'l', isForeign: false, ...others }
    const onEvent = (_: string, { line }: Record<string, unknown>): void => void lines.push(String(line))
    const { path = '' } = await layers.use(want, onEvent, never)
    return {
      path: join(path, `lib/python${environment?.pythonMinor}/site-packages`),
      lock,
      lines,
      layers,
      sentBytes: index.sent.bytes
    }
  } finally {
    await layers.close()
    await index.close()
  }
}

it(`a large package comes from the index once, and is there for the next environment and for other members ${NEEDS}`, async (t) => {
  const first = await build('a', 'large\nsmall\n', Infinity)
  t.true(first.sentBytes > 17 * MIB)
  t.is((await stat(join(first.path, 'large', 'data.bin'))).size, 17 * MIB)
  t.true(
    first.lines.some((line) => /^fetching large \(18 MiB\): \d+ %$/.test(line)),
    first.lines.join('; ')
  )
  const [{ sha256 = '' } = {}] = wheels
  const stored = await first.layers.wheels.find(sha256)
  const next = await build('a', 'large\n', Infinity)
  t.not(next.path, first.path)
  t.is(next.sentBytes, 0)

  const members: WheelMembers = {
    offered: async () => new Set([sha256]),
    fetch: async (_, file) => await copyFile(stored?.file ?? '', file)
  }
  const other = await build('b', 'large\nsmall\n', MIB / 2, { members })
  t.true(other.sentBytes < 16 * MIB, `the slow index sent ${other.sentBytes}`)
  t.is((await stat(join(other.path, 'large', 'data.bin'))).size, 17 * MIB)
})

it(`a member that sends something else is not believed ${NEEDS}`, async (t) => {
  const [{ sha256 = '', sizeBytes = 0 } = {}] = wheels
  const members: WheelMembers = {
    offered: async () => new Set([sha256]),
    fetch: async (_, file) => await writeFile(file, Buffer.alloc(sizeBytes))
  }
  const { path, sentBytes } = await build('c', 'large\n', Infinity, { members })
  t.true(sentBytes > 17 * MIB)
  t.is((await stat(join(path, 'large', 'data.bin'))).size, 17 * MIB)
})

it(`members of different architectures get the same versions from one lock ${NEEDS}`, async (t) => {
  const { lock, path } = await build('d', 'both\n', Infinity, { architectures: ['x64', 'arm64'] })
  const hashOf = (name: string, wanted?: string) =>
    wheels.find((wheel) => wheel.name === name && wheel.version === '1.0' && (wanted ?? wheel.tag) === wheel.tag)
      ?.sha256
  const hashes = [hashOf('both', X64), hashOf('both', ARM)].sort().map((hash) => `--hash=sha256:${hash}`)
  const small = `small==1.0 ; platform_machine == "aarch64" --hash=sha256:${hashOf('small')}`
  t.is(lock, `both==1.0 ${hashes.join(' ')}\n${small}\n`, 'version 2.0 has no wheel for aarch64')
  const tag = process.arch === 'x64' ? X64 : ARM
  t.is(await readFile(join(path, 'both', '__init__.py'), 'utf8'), `tag = '${tag}'\n`)
  t.is((await build('d', 'both\n', Infinity, { architectures: ['x64', 'arm64'] })).lock, lock, 'found again')
})
