/**
 * The shell scripts in which uv resolves requirements. `$0` is the managed Python, and `$BUILD` holds the input files.
 * The base is the set of packages in the managed environment.
 */
import { OLDEST_RAY } from '../versions.ts'
import { type Base, WITHOUT_RAY_ADVICE } from './base.ts'
import { PYLOCK_TO_JSON } from './pylock.ts'
import { reasonOf, UV } from './uv.ts'

export const REPORT_FILE = 'report.json'
export const ONLY_WHEELS = '--only-binary=:all:'
/** The file that lists the releases that uv skipped because they have no wheel, as `name==version`. */
export const NO_WHEEL_LIST_FILE = 'unbuilt.txt'

const LACKS_RAY_MESSAGE = "this provider's index lacks its Ray or a dependency of it"

/** uv prefers the versions in an existing output file, so seed it with the base's versions. */
const PREFER_BASE = 'cp "$BUILD/base.toml" pylock.toml'

/**
 * First resolves with the base's versions fixed, which needs the fewest index requests. If that fails, lets uv change
 * the base's packages, as long as they stay compatible with Ray. An unreachable index or a failed build is not retried.
 * Only one error is printed, since the caller relaxes the requirements that it names: the second one, unless the index
 * cannot supply Ray at all.
 */
const RESOLVE_AGAINST_BASE = `resolve "$BUILD/requirements.txt" -c "$BUILD/constraints.txt" > first.log 2>&1 || {
  if grep -qE 'error sending request|Failed to (download and )?build|build backend' first.log; then cat first.log; exit 1; fi
  ${PREFER_BASE}
  resolve "$BUILD/requirements.txt" "$BUILD/ray.txt" -c "$BUILD/own-constraints.txt" > second.log 2>&1 || {
    if grep -qF 'ray[default]' second.log && resolve "$BUILD/ray.txt" 2>&1 | grep -q 'No solution found'
    then cat first.log; echo "${LACKS_RAY_MESSAGE}"
    else cat second.log
    fi
    exit 1
  }
}`

/** Prefers the versions in the user's local environment to the base's, as long as they are compatible with Ray. */
const RESOLVE_WITH_RAY = `{ [ -s "$BUILD/preferred.toml" ] && cp "$BUILD/preferred.toml" pylock.toml &&
  resolve "$BUILD/requirements.txt" "$BUILD/ray.txt" -c "$BUILD/own-constraints.txt" > preferred.log 2>&1
} || {
rm -f pylock.toml
${RESOLVE_AGAINST_BASE}
}`

/** Without Ray, a job gets the versions that a new venv would get, regardless of the base. */
const RESOLVE_WITHOUT_RAY = `[ ! -f "$BUILD/preferred.toml" ] || cp "$BUILD/preferred.toml" pylock.toml
resolve "$BUILD/requirements.txt" -c "$BUILD/own-constraints.txt" || exit 1`

const COMPILE = `${UV} pip compile --quiet --no-header --python "$0"`

/** Prints the first releases of each package that uv's trace reports as incompatible. */
const LIST_SKIPPED_RELEASES = `import re
pairs = re.findall(r"([\\w.+!]+) version\\nTRACE Returning incompatible candidate for package ([\\w.-]+)", open("trace.log").read())
found = {}
for version, name in dict.fromkeys(pairs): found.setdefault(name, []).append(version)
for name, versions in found.items(): print(*(f"{name}=={each}" for each in versions[:8]))`

/** Defines the shell function `lacks_wheel`, which tests whether `$pin` must be built from source. */
function prelude(indexFlags: string): string {
  return `cd "$TMPDIR"
export UV_HTTP_RETRIES="\${UV_HTTP_RETRIES:-1}" UV_HTTP_TIMEOUT="\${UV_HTTP_TIMEOUT:-15}"
why() { echo "$pin" | UV_NO_WRAP=1 ${COMPILE} ${ONLY_WHEELS} --no-deps "$@" -${indexFlags} 2>&1; }
lacks_wheel() { why | grep -qE 'no usable wheels|no wheels with' && ! why --universal | grep -q 'not satisfy Python'; }`
}

/** Copies the lines of `pins.txt` that have to be built to `NO_WHEEL_LIST_FILE`. */
export function listWithoutWheels(flags: string): string {
  return `${prelude(flags)}
while read -r pin; do lacks_wheel && echo "$pin"; done < $BUILD/pins.txt > $BUILD/${NO_WHEEL_LIST_FILE}`
}

/**
 * When a release has no wheel, uv falls back to older ones and mentions that only in its trace. The trace gives no
 * reason, which could also be the Python version, so uv is run again for each such release. For compiled packages, only
 * its universal mode reports a Python mismatch.
 * @param indexFlags the subset of `flags` that selects indexes
 */
export function resolveWheels(flags: string, indexFlags: string, withoutRay: boolean): string {
  return `${prelude(indexFlags)}
resolve() {
  RUST_LOG=uv_resolver::candidate_selector=trace ${COMPILE} ${ONLY_WHEELS} -o pylock.toml "$@"${flags} 2> trace.log
  code=$?
  grep -vE '^(TRACE|DEBUG) ' trace.log
  if grep -q 'Returning incompatible' trace.log; then
    for pin in $("$0" -I -c '${LIST_SKIPPED_RELEASES}'); do
      lacks_wheel && echo "$pin"
    done >> $BUILD/${NO_WHEEL_LIST_FILE}
  fi
  return $code
}
${withoutRay ? RESOLVE_WITHOUT_RAY : RESOLVE_WITH_RAY}
exec "$0" -I -c '${PYLOCK_TO_JSON}' > $BUILD/${REPORT_FILE}`
}

/**
 * This script runs the code of source packages, so it must run in the job's own sandbox. It prints the lock as its last
 * line.
 */
export function resolveSources(flags: string, withoutRay: boolean): string {
  return `rm -f pylock.toml
resolve() { ${COMPILE} --no-sources -o pylock.toml "$@"${flags}; }
${withoutRay ? RESOLVE_WITHOUT_RAY : RESOLVE_WITH_RAY}
exec "$0" -I -c '${PYLOCK_TO_JSON}'`
}

/** Explains a failure of these scripts. Returns undefined if Ray is not involved. */
export function rayConflict(output: string, base: Base): string | undefined {
  const advice = `${WITHOUT_RAY_ADVICE}. ${reasonOf(output)}`
  const pins = new Set(output.match(/[\w.[\]-]+==[\w.+!]*\w/g))
  if (!output.includes(LACKS_RAY_MESSAGE))
    return pins.has(`ray[default]==${base.get('ray')}`)
      ? `the packages conflict with Ray; ${advice} To use another release of Ray, ${OLDEST_RAY} or later, add --ray VERSION. With --ray none, the program can start an older one itself`
      : undefined
  const blockingPins = [...base].map(([name, version]) => `${name}==${version}`).filter((pin) => pins.has(pin))
  return blockingPins.length === 0
    ? undefined
    : `${LACKS_RAY_MESSAGE}, so Ray's ${blockingPins.join(', ')} cannot be replaced; ${advice}`
}
