/** Runs uv or pip, which install the wheels that the hashes name and run none of their code. */
import { randomUUID } from 'node:crypto'
import { join } from 'node:path'
import { buildPhase, PIP, type PipEnd, type PipHost, quoted, runPip } from '../packages/pip.ts'
import { formatLock } from '../packages/requirements.ts'
import { UV, type UvEnd } from '../packages/uv.ts'
import { readAllocation } from '../../../machine/gpu/allocation.ts'
import { compileCommand } from './bytecode.ts'
import type { InstalledPackage } from './package-store.ts'
import { makeFolder, type WheelWant } from './wheel-gathering.ts'
import { gatherWheels } from './wheels.ts'

const WHEELS = '--require-hashes --only-binary=:all: --no-deps'
/** How many packages are installed at once. */
const PARALLEL = 8
const COUNT_MS = 1_000
const INSTALLED = 'installed one'

/** As in a venv, so that Pythons that install to `lib64` have one site directory. */
function makePrefix(prefix: string): string {
  return `mkdir -p ${prefix}/lib && ln -s lib ${prefix}/lib64`
}

/**
 * Gets a package's directory and further flags. An index can forbid uv to cache its answers, and is then asked again.
 * After the exit code 255, xargs starts no more.
 */
const INSTALL_ONE = `at=$BUILD/$1; shift
put() { ${UV} pip install --quiet --python "$0" ${WHEELS} --prefix $at.prefix -r $at.txt "$@"; }
${makePrefix('$at.prefix')} && { put --offline "$@" 2> /dev/null || put "$@"; } || exit 255
rm -f $at.prefix/lib64 $at.prefix/.lock; echo ${INSTALLED}`

/**
 * Fills uv's cache over one set of connections. uv has no command for that, so it installs into a read-only directory,
 * and fails once all is downloaded. Packages must not meet in one directory as links into the cache, where one could
 * overwrite another.
 */
function download(flags: string): string {
  return `mkdir -m 555 "$TMPDIR/none"
${UV} pip install --python "$0" ${WHEELS} --link-mode=copy --target "$TMPDIR/none" -r $BUILD/downloads.txt${flags} 2>&1 |
  tee "$TMPDIR/log" | sed -u '/^Prepared /,$d'
grep -q '^Prepared ' "$TMPDIR/log"`
}

/** Installs each package into a prefix of its own, so that its files do not depend on what was installed beside it. */
export async function installEach(host: PipHost, want: WheelWant, flags: string): Promise<UvEnd<InstalledPackage[]>> {
  const { lock, signal, onProgress } = want
  const wheels = await gatherWheels(host, want)
  if (wheels.length > 0) onProgress('unpacking the large packages')
  // With names that it cannot know, no path in a wheel leads into another package.
  const packages = lock.map((entry) => ({
    entry,
    name: randomUUID(),
    files: wheels.filter(({ sha256 }) => entry.hashes.includes(sha256))
  }))
  const { stored = [], missing = [] } = Object.groupBy(packages, ({ files }) =>
    files.length > 0 ? 'stored' : 'missing'
  )
  // uv would rather take a wheel from the index than from a folder. Here it is not asked.
  const storedTask = ({ name, files }: (typeof packages)[number]): string =>
    `${name} --no-index${files.map(({ sha256 }) => ` --find-links ./${sha256}`).join('')}\n`
  const files = {
    ...Object.fromEntries(packages.map(({ entry, name }) => [`${name}.txt`, formatLock([entry])])),
    'downloads.txt': formatLock(missing.map(({ entry }) => entry)),
    stored: stored.map(storedTask).join(''),
    missing: missing.map(({ name }) => `${name}${flags}\n`).join('')
  }
  // A sandbox may show host folders elsewhere, and adapts their paths only in the script.
  const linkWheels = wheels.map(({ folder, sha256 }) => `ln -sfn ${quoted(folder)} ${sha256}\n`).join('')
  const script = `${linkWheels}each() { xargs -r -L 1 -P ${PARALLEL} sh -c ${quoted(INSTALL_ONE)} "$0" < $BUILD/$1; }
each stored &
${missing.length === 0 ? 'true' : `${download(flags)} && each missing`}
code=$?
wait $! || exit $?
# Node.js takes several times as long to delete uv's cache.
rm -rf "$TMPDIR"
exit $code`
  const folder = await makeFolder(want.folder, 'uv')
  const { code, output } = await runPip(
    { ...host, readOnly: [...host.readOnly, ...wheels.map((wheel) => wheel.folder)] },
    { folder, signal, script, files, onLine: reporter(want) }
  )
  if (code !== 0) return { output }
  return { result: packages.map(({ entry, name }) => ({ entry, prefix: join(folder, `${name}.prefix`) })) }
}

/** Installs all packages into one prefix, since pip takes a second to start, and byte-compiles them. */
export async function installTogether(host: PipHost, want: WheelWant): Promise<PipEnd & { prefix: string }> {
  const folder = await makeFolder(want.folder, 'pip')
  const script = `${makePrefix('$BUILD/layer')} && ${PIP} install --ignore-installed --no-warn-script-location --no-compile --progress-bar off ${WHEELS} --prefix $BUILD/layer -r $BUILD/lock.txt || exit $?
${compileCommand('$BUILD/layer', '$BUILD/layer', readAllocation().cores)}
exit 0`
  const files = { 'lock.txt': formatLock(want.lock) }
  const end = await runPip(host, { folder, signal: want.signal, script, files, onLine: reporter(want) })
  return { ...end, prefix: join(folder, 'layer') }
}

/** Turns the lines of these scripts into progress. uv itself names only a few large packages. */
function reporter({ lock: { length }, onProgress }: WheelWant): (line: string) => void {
  let count = 0
  let reportedAt = -Infinity
  return (line) => {
    const phase = buildPhase(line)
    if (phase !== undefined) onProgress(phase)
    if (!line.endsWith(INSTALLED)) return
    count += 1
    if (performance.now() - reportedAt < COUNT_MS) return
    reportedAt = performance.now()
    onProgress(`installing packages, ${count} of ${length}`)
  }
}
