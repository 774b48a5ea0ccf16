/** For tests: what a requester and a provider install for a project, without a network between them. */
import { cpSync, mkdtempSync, readdirSync, readFileSync, statSync } from 'node:fs'
import { join } from 'node:path'
import test from 'ava'
import { execa } from 'execa'
import { needs } from '../../node/jobs/running/_network.ts'
import { packCandidates } from '../../node/jobs/running/requester/demands.ts'
import { never } from '../../node/lease/environment/_layers.ts'
import { findEnvironment } from '../../node/lease/environment/environment.ts'
import { sitePackages } from '../../node/lease/environment/layer-names.ts'
import { digestOfText, Layers } from '../../node/lease/environment/layers/layers.ts'
import { SourceBuilder, splitLock } from '../../node/lease/environment/packages/source-builder.ts'
import { takeSendLines } from '../../node/lease/environment/packages/supplied.ts'
import { whyNoUv } from '../../node/lease/environment/packages/uv.ts'
import { findProject, type ProjectOptions } from '../../node/lease/environment/project/packages.ts'
import { indexVariables } from '../../node/lease/sandbox/index-variables.ts'
import { readOnlyPaths } from '../../node/lease/sandbox/spec.ts'
import { ownerName, unavailableReason } from '../../node/machine/privileged/_lab.ts'
import { createPrivileged } from '../../node/machine/privileged/privileged.ts'
import { ORIGINS } from './_python-projects.ts'

export const environment = await findEnvironment()
const lacks = environment === undefined ? 'the managed Python environment: npm run setup' : whyNoUv(environment)
const reason = lacks ?? (await unavailableReason())
export const it = reason === '' ? test.serial : test.skip
export const NEEDS = `[needs root, cgroups, bubblewrap, uv${reason === '' ? '' : `: ${reason}`}]`

/** Version and origin by name, like `1.0 private`. */
export type Installed = Record<string, string>

export function installedIn(folder: string | undefined): Installed {
  if (folder === undefined) return {}
  const rows = readdirSync(folder).flatMap((entry) => {
    const [, name, version] = /^(\w+)-(.+)\.dist-info$/.exec(entry) ?? []
    return name === undefined ? [] : [[name, `${version} ${ORIGINS[statSync(join(folder, name, 'data.bin')).size]}`]]
  })
  return Object.fromEntries(rows) as Installed
}

/** What requester and provider make of a project. `named` has what they report as left out or changed. */
export async function swarmInstall(
  root: string,
  dir: string,
  sets: ProjectOptions,
  env: Record<string, string>,
  own?: Record<string, string>
) {
  const { packages, leftOut, raylessImports } = await findProject(dir, ['python', 'main.py'], {
    ...sets,
    ...(own && { env: own })
  })
  const [{ packed }] = await packCandidates(
    { needs: { ...needs, ray: '' }, packages: packages && { ...packages, raylessImports } },
    root
  )
  if (packed === undefined) return { installed: {}, named: leftOut }
  const layers = new Layers({
    dir: join(root, 'layers'),
    maxBytes: 2 ** 30,
    wallMs: Date.now,
    onChange: () => {},
    privileged: createPrivileged({ owner: ownerName(), stateDir: join(root, 'state') }),
    environment: environment!,
    readOnly: readOnlyPaths(environment!),
    settings: async () => ({ env, readOnly: [] })
  })
  await layers.open()
  try {
    const text = readFileSync(packed.file, 'utf8')
    const digest = digestOfText(text)
    const job = mkdtempSync(join(root, 'job-'))
    const workDir = join(job, 'work')
    for (const from of [dir, ...takeSendLines(packages?.text).sent.map(({ folder }) => folder)])
      cpSync(from, workDir, { recursive: true })
    // The packages are this test's own, so their builds need no sandbox.
    const builder = new SourceBuilder({
      root: '',
      workDir,
      scratchDir: join(job, 'scratch'),
      opened: Promise.resolve(),
      async run(_, script, args) {
        const variables = {
          PATH: process.env['PATH'],
          PIP_CONFIG_FILE: '/dev/null',
          ...indexVariables(env['PIP_INDEX_URL'])
        }
        const end = await execa('sh', ['-c', script, environment!.python, ...args], {
          env: variables,
          extendEnv: false,
          all: true,
          reject: false
        })
        return { code: end.exitCode ?? null, output: end.all }
      }
    })
    const found = await layers.locks.findOrBuild({ digest, text }, builder, () => {}, never)
    const { lock, builds } = splitLock(found.lock)
    await execa(environment!.python, ['-m', 'venv', '--without-pip', join(job, 'venv')])
    if (builds.length > 0) await builder.install(builds, join(job, 'venv/bin/python'))
    const built = installedIn(join(job, 'venv', sitePackages(environment!)))
    const used = await layers.use({ lock, requirements: digest, text, lease: 'a', isForeign: false }, () => {}, never)
    await used.release()
    return {
      installed: { ...installedIn(used.path && join(used.path, sitePackages(environment!))), ...built },
      named: [...leftOut, ...found.changes]
    }
  } finally {
    await layers.close()
  }
}
