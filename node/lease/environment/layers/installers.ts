/** Runs uv or pip to install hash-pinned wheels, without running any package code. */
import { randomUUID } from 'node:crypto'
import { join } from 'node:path'
import { singleQuoted } from '../../../machine/privileged/host/shell-quote.ts'
import { buildPhase, PIP, type PipResult, type PipHost, runPip } from '../packages/pip.ts'
import { formatLock } from '../packages/requirements.ts'
import { UV, type UvOutcome } from '../packages/uv.ts'
import { readAllocation } from '../../../machine/gpu/allocation.ts'
import { compileCommand } from './bytecode.ts'
import type { InstalledPackage } from './package-store.ts'
import { makeFolder, type WheelRequest } from './wheel-gathering.ts'
import { gatherWheels } from './wheels.ts'

const WHEEL_FLAGS = '--require-hashes --only-binary=:all: --no-deps'
/** How many packages are installed at once. */
const MAX_PARALLEL_INSTALLS = 8
const PROGRESS_INTERVAL_MS = 1_000
const INSTALLED_MARKER = 'installed one'

/** Links `lib64` to `lib`, as in a venv, so that Pythons that install to `lib64` have one site directory. */
function makePrefixCommand(prefix: string): string {
  return `mkdir -p ${prefix}/lib && ln -s lib ${prefix}/lib64`
}

/**
 * A shell script that installs one package. Its arguments are the package's directory name and extra flags. It tries
 * offline first, then online, since an index can forbid uv to cache its responses. Exit code 255 stops xargs from
 * starting more.
 */
const INSTALL_ONE_SCRIPT = `at=$BUILD/$1; shift
put() { ${UV} pip install --quiet --python "$0" ${WHEEL_FLAGS} --prefix $at.prefix -r $at.txt "$@"; }
${makePrefixCommand('$at.prefix')} && { put --offline "$@" 2> /dev/null || put "$@"; } || exit 255
rm -f $at.prefix/lib64 $at.prefix/.lock; echo ${INSTALLED_MARKER}`

/**
 * Fills uv's cache over one set of connections. uv has no command for that, so this installs into a read-only
 * directory, which fails after everything is downloaded. Packages must not be linked from the cache into one directory,
 * where one could overwrite another's cached files.
 */
function downloadScript(flags: string): string {
  return `mkdir -m 555 "$TMPDIR/none"
${UV} pip install --python "$0" ${WHEEL_FLAGS} --link-mode=copy --target "$TMPDIR/none" -r $BUILD/downloads.txt${flags} 2>&1 |
  tee "$TMPDIR/log" | sed -u '/^Prepared /,$d'
grep -q '^Prepared ' "$TMPDIR/log"`
}

/** Installs each package into its own prefix, so that its files do not depend on the other packages. */
export async function installEach(
  host: PipHost,
  request: WheelRequest,
  flags: string
): Promise<UvOutcome<InstalledPackage[]>> {
  const { lock, signal, onProgress } = request
  const wheels = await gatherWheels(host, request)
  if (wheels.length > 0) onProgress('unpacking the large packages')
  // Random directory names keep a path in a wheel from reaching into another package.
  const packages = lock.map((entry) => ({
    entry,
    name: randomUUID(),
    files: wheels.filter(({ sha256 }) => entry.hashes.includes(sha256))
  }))
  const { stored = [], missing = [] } = Object.groupBy(packages, ({ files }) =>
    files.length > 0 ? 'stored' : 'missing'
  )
  // uv prefers the index to a local folder, so disable the index for stored wheels.
  const storedTask = ({ name, files }: (typeof packages)[number]): string =>
    `${name} --no-index${files.map(({ sha256 }) => ` --find-links ./${sha256}`).join('')}\n`
  const files = {
    ...Object.fromEntries(packages.map(({ entry, name }) => [`${name}.txt`, formatLock([entry])])),
    'downloads.txt': formatLock(missing.map(({ entry }) => entry)),
    stored: stored.map(storedTask).join(''),
    missing: missing.map(({ name }) => `${name}${flags}\n`).join('')
  }
  // A sandbox may mount host folders at other paths, and rewrites those paths only in the script.
  const linkWheels = wheels.map(({ folder, sha256 }) => `ln -sfn ${singleQuoted(folder)} ${sha256}\n`).join('')
  const script = `${linkWheels}each() { xargs -r -L 1 -P ${MAX_PARALLEL_INSTALLS} sh -c ${singleQuoted(INSTALL_ONE_SCRIPT)} "$0" < $BUILD/$1; }
each stored &
${missing.length === 0 ? 'true' : `${downloadScript(flags)} && each missing`}
code=$?
wait $! || exit $?
# Node.js takes several times as long to delete uv's cache.
rm -rf "$TMPDIR"
exit $code`
  const folder = await makeFolder(request.folder, 'uv')
  const { code, output } = await runPip(
    { ...host, readOnly: [...host.readOnly, ...wheels.map((wheel) => wheel.folder)] },
    { folder, signal, script, files, onLine: progressReporter(request) }
  )
  if (code !== 0) return { output }
  return { result: packages.map(({ entry, name }) => ({ entry, prefix: join(folder, `${name}.prefix`) })) }
}

/** Installs all packages into one prefix, since pip takes a second to start, and byte-compiles them. */
export async function installTogether(host: PipHost, request: WheelRequest): Promise<PipResult & { prefix: string }> {
  const folder = await makeFolder(request.folder, 'pip')
  const script = `${makePrefixCommand('$BUILD/layer')} && ${PIP} install --ignore-installed --no-warn-script-location --no-compile --progress-bar off ${WHEEL_FLAGS} --prefix $BUILD/layer -r $BUILD/lock.txt || exit $?
${compileCommand('$BUILD/layer', '$BUILD/layer', readAllocation().cores)}
exit 0`
  const files = { 'lock.txt': formatLock(request.lock) }
  const result = await runPip(host, {
    folder,
    signal: request.signal,
    script,
    files,
    onLine: progressReporter(request)
  })
  return { ...result, prefix: join(folder, 'layer') }
}

/** Turns these scripts' output into progress messages. uv itself reports only a few large packages. */
function progressReporter({ lock: { length }, onProgress }: WheelRequest): (line: string) => void {
  let count = 0
  let reportedAt = -Infinity
  return (line) => {
    const phase = buildPhase(line)
    if (phase !== undefined) onProgress(phase)
    if (!line.endsWith(INSTALLED_MARKER)) return
    count += 1
    if (performance.now() - reportedAt < PROGRESS_INTERVAL_MS) return
    reportedAt = performance.now()
    onProgress(`installing packages, ${count} of ${length}`)
  }
}
