/** The shell script in which uv resolves requirements. Its `$0` is the managed Python, and `$BUILD` has its input files. */
import { OLDEST_RAY } from '../versions.ts'
import { type Base, WITHOUT_RAY_ADVICE } from './base.ts'
import { PYLOCK_TO_JSON } from './pylock.ts'
import { reasonOf, UV } from './uv.ts'

export const REPORT = 'report.json'
export const ONLY_WHEELS = '--only-binary=:all:'
/** Lists the releases that uv passed over for lack of a wheel, as `name==version`. */
export const UNBUILT = 'unbuilt.txt'

const LACKS_RAY = "this provider's index lacks its Ray or a dependency of it"

/** uv prefers the versions in an output that exists already, and so those of the base. */
const PREFER_BASE = 'cp "$BUILD/base.toml" pylock.toml'

/**
 * uv is asked first for what fits the base as it is, which takes the fewest questions to the index. If there is nothing,
 * it may choose other versions of the base's packages, as far as Ray runs with them. An index that did not answer is not
 * waited for a second time, nor is a failed build. Only the error that counts is printed, since the lines that it names
 * are loosened: the second one, unless the index cannot supply Ray at all.
 */
const FIT_BASE = `resolve "$BUILD/requirements.txt" -c "$BUILD/constraints.txt" > first.log 2>&1 || {
  if grep -qE 'error sending request|Failed to (download and )?build|build backend' first.log; then cat first.log; exit 1; fi
  ${PREFER_BASE}
  resolve "$BUILD/requirements.txt" "$BUILD/ray.txt" -c "$BUILD/own-constraints.txt" > second.log 2>&1 || {
    if grep -qF 'ray[default]' second.log && resolve "$BUILD/ray.txt" 2>&1 | grep -q 'No solution found'
    then cat first.log; echo "${LACKS_RAY}"
    else cat second.log
    fi
    exit 1
  }
}`

/** The versions of the user's own environment come before those of the base, as far as Ray runs with them. */
const WITH_RAY = `{ [ -s "$BUILD/preferred.toml" ] && cp "$BUILD/preferred.toml" pylock.toml &&
  resolve "$BUILD/requirements.txt" "$BUILD/ray.txt" -c "$BUILD/own-constraints.txt" > preferred.log 2>&1
} || {
rm -f pylock.toml
${FIT_BASE}
}`

/** Without Ray, a job gets the versions that a new venv would get, whatever the base has. */
const WITHOUT_RAY = `[ ! -f "$BUILD/preferred.toml" ] || cp "$BUILD/preferred.toml" pylock.toml
resolve "$BUILD/requirements.txt" -c "$BUILD/own-constraints.txt" || exit 1`

const COMPILE = `${UV} pip compile --quiet --no-header --python "$0"`

/** For each package, the first releases that uv's trace calls incompatible. */
const PASSED_OVER = `import re
pairs = re.findall(r"([\\w.+!]+) version\\nTRACE Returning incompatible candidate for package ([\\w.-]+)", open("trace.log").read())
found = {}
for version, name in dict.fromkeys(pairs): found.setdefault(name, []).append(version)
for name, versions in found.items(): print(*(f"{name}=={each}" for each in versions[:8]))`

/** Defines `lacks_wheel`, which asks whether `$pin` has to be built. */
function prelude(indexFlags: string): string {
  return `cd "$TMPDIR"
export UV_HTTP_RETRIES="\${UV_HTTP_RETRIES:-1}" UV_HTTP_TIMEOUT="\${UV_HTTP_TIMEOUT:-15}"
why() { echo "$pin" | UV_NO_WRAP=1 ${COMPILE} ${ONLY_WHEELS} --no-deps "$@" -${indexFlags} 2>&1; }
lacks_wheel() { why | grep -qE 'no usable wheels|no wheels with' && ! why --universal | grep -q 'not satisfy Python'; }`
}

/** Copies the lines of `pins.txt` that have to be built to `UNBUILT`. */
export function listWithoutWheels(flags: string): string {
  return `${prelude(flags)}
while read -r pin; do lacks_wheel && echo "$pin"; done < $BUILD/pins.txt > $BUILD/${UNBUILT}`
}

/**
 * Where a wheel is missing, uv goes back to older releases and says so only in its trace. That gives no reason, which can
 * also be the version of Python, so uv is asked about each release. For compiled packages, only its universal mode
 * names the Python.
 * @param indexFlags those of `flags` that choose indexes
 */
export function resolveWheels(flags: string, indexFlags: string, withoutRay: boolean): string {
  return `${prelude(indexFlags)}
resolve() {
  RUST_LOG=uv_resolver::candidate_selector=trace ${COMPILE} ${ONLY_WHEELS} -o pylock.toml "$@"${flags} 2> trace.log
  code=$?
  grep -vE '^(TRACE|DEBUG) ' trace.log
  if grep -q 'Returning incompatible' trace.log; then
    for pin in $("$0" -I -c '${PASSED_OVER}'); do
      lacks_wheel && echo "$pin"
    done >> $BUILD/${UNBUILT}
  fi
  return $code
}
${withoutRay ? WITHOUT_RAY : WITH_RAY}
exec "$0" -I -c '${PYLOCK_TO_JSON}' > $BUILD/${REPORT}`
}

/** Runs the code of source packages, so it is for a job's own sandbox. Prints the lock as its last line. */
export function resolveSources(flags: string, withoutRay: boolean): string {
  return `rm -f pylock.toml
resolve() { ${COMPILE} --no-sources -o pylock.toml "$@"${flags}; }
${withoutRay ? WITHOUT_RAY : WITH_RAY}
exec "$0" -I -c '${PYLOCK_TO_JSON}'`
}

/** Explains a failure of these scripts. Undefined if Ray has no part in it. */
export function rayConflict(output: string, base: Base): string | undefined {
  const advice = `${WITHOUT_RAY_ADVICE}. ${reasonOf(output)}`
  const pins = new Set(output.match(/[\w.[\]-]+==[\w.+!]*\w/g))
  if (!output.includes(LACKS_RAY))
    return pins.has(`ray[default]==${base.get('ray')}`)
      ? `the packages conflict with Ray; ${advice} To use another release of Ray, ${OLDEST_RAY} or later, add --ray VERSION. With --ray none, the program can start an older one itself`
      : undefined
  const held = [...base].map(([name, version]) => `${name}==${version}`).filter((pin) => pins.has(pin))
  return held.length === 0 ? undefined : `${LACKS_RAY}, so Ray's ${held.join(', ')} cannot be replaced; ${advice}`
}
