/** Runs uv or pip, which install the wheels that the hashes name and run none of their code. All is byte-compiled. */
import { randomUUID } from 'node:crypto'
import { join } from 'node:path'
import { buildPhase, PIP, type PipEnd, type PipHost, quoted, runPip } from '../packages/pip.ts'
import { formatLock } from '../packages/requirements.ts'
import { UV, type UvEnd } from '../packages/uv.ts'
import type { InstalledPackage } from './package-store.ts'
import { makeFolder, type WheelWant } from './wheel-gathering.ts'
import { gatherWheels } from './wheels.ts'
import { readAllocation } from '../../../machine/gpu/allocation.ts'

const WHEELS = '--require-hashes --only-binary=:all: --no-deps'
/** How many packages are downloaded and unpacked at once. */
const PARALLEL = 8
const COUNT_MS = 1_000
const COMPILING = 'byte-compiling'
const INSTALLED = 'installed one'

/**
 * Byte-compiling halves the time of `import torch` from 2.6 s to 1.3 s. Files that do not compile, such as templates,
 * are left as they are, and so are the packages' own tests: they are half of all files, and jobs do not import them.
 */
const COMPILE = `import compileall, functools, os, sys
venv, *prefixes = sys.argv[1:]
tasks = [(f"{folder}/{name}", venv + folder[len(prefix):])
    for prefix in prefixes for folder, _, names in os.walk(prefix + "/lib") if "/tests/" not in folder + "/"
    for name in names if name.endswith(".py")]
work = functools.partial(compileall.compile_file, quiet=2)
if len(tasks) < 32:
    for task in tasks: work(*task)
else:
    from concurrent.futures import ProcessPoolExecutor
    with ProcessPoolExecutor(${Math.ceil(readAllocation().cores)}) as pool: list(pool.map(work, *zip(*tasks), chunksize=8))`

function compile(prefixes: string): string {
  return `echo ${COMPILING}\n"$0" -I -c '${COMPILE}' "\${0%/bin/*}" ${prefixes} >/dev/null\nexit 0`
}

/** As in a venv, so that Pythons that install to `lib64` have one site directory. */
function makePrefix(prefix: string): string {
  return `mkdir -p ${prefix}/lib && ln -s lib ${prefix}/lib64`
}

/** Gets a package's directory and further flags. After the exit code 255, xargs starts no more. */
const INSTALL_ONE = `at=$BUILD/$1; shift
${makePrefix('$at.prefix')} && ${UV} pip install --python "$0" ${WHEELS} --prefix $at.prefix -r $at.txt "$@" || exit 255
rm -f $at.prefix/lib64 $at.prefix/.lock; echo ${INSTALLED}`

/** Installs each package into a prefix of its own, so that its files do not depend on what was installed beside it. */
export async function installEach(host: PipHost, want: WheelWant, flags: string): Promise<UvEnd<InstalledPackage[]>> {
  const { lock, signal, onProgress } = want
  const wheels = await gatherWheels(host, want)
  if (wheels.length > 0) onProgress('unpacking the large packages')
  // With names that it cannot know, no path in a wheel leads into another package.
  const packages = lock.map((entry) => ({ entry, name: randomUUID() }))
  const tasks = packages.map(({ entry, name }) => {
    const stored = wheels.filter(({ sha256 }) => entry.hashes.includes(sha256))
    // uv would rather take a wheel from the index than from a folder. Here it is not asked.
    const links = stored.map(({ sha256 }) => ` --find-links ./${sha256}`).join('')
    return `${name}${links === '' ? flags : ` --quiet --no-index${links}`}\n`
  })
  const files = Object.fromEntries(packages.map(({ entry, name }) => [`${name}.txt`, formatLock([entry])]))
  // A sandbox may show host folders elsewhere, and adapts their paths only in the script.
  const linkWheels = wheels.map(({ folder, sha256 }) => `ln -sfn ${quoted(folder)} ${sha256}\n`).join('')
  const script = `${linkWheels}xargs -L 1 -P ${PARALLEL} sh -c ${quoted(INSTALL_ONE)} "$0" < $BUILD/tasks || exit $?
${compile('$BUILD/*.prefix')}`
  const folder = await makeFolder(want.folder, 'uv')
  const { code, output } = await runPip(
    { ...host, readOnly: [...host.readOnly, ...wheels.map((wheel) => wheel.folder)] },
    { folder, signal, script, files: { ...files, tasks: tasks.join('') }, onLine: reporter(want) }
  )
  if (code !== 0) return { output }
  return { result: packages.map(({ entry, name }) => ({ entry, prefix: join(folder, `${name}.prefix`) })) }
}

/** Installs all packages into one prefix, since pip takes a second to start. */
export async function installTogether(host: PipHost, want: WheelWant): Promise<PipEnd & { prefix: string }> {
  const folder = await makeFolder(want.folder, 'pip')
  const script = `${makePrefix('$BUILD/layer')} && ${PIP} install --ignore-installed --no-warn-script-location --no-compile --progress-bar off ${WHEELS} --prefix $BUILD/layer -r $BUILD/lock.txt || exit $?
${compile('$BUILD/layer')}`
  const files = { 'lock.txt': formatLock(want.lock) }
  const end = await runPip(host, { folder, signal: want.signal, script, files, onLine: reporter(want) })
  return { ...end, prefix: join(folder, 'layer') }
}

/** Turns the lines of these scripts into progress. uv itself names only a few large packages. */
function reporter({ lock: { length }, onProgress }: WheelWant): (line: string) => void {
  let [count, reportedAt] = [0, -Infinity]
  return (line) => {
    if (line === COMPILING) return onProgress(`byte-compiling ${length} ${length === 1 ? 'package' : 'packages'}`)
    const phase = buildPhase(line)
    if (phase !== undefined) onProgress(phase)
    if (!line.endsWith(INSTALLED)) return
    count += 1
    if (performance.now() - reportedAt < COUNT_MS) return
    reportedAt = performance.now()
    onProgress(`installing packages, ${count} of ${length}`)
  }
}
