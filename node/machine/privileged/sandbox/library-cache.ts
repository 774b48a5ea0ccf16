/**
 * Rebuilds `/etc/ld.so.cache` for a sandbox with added packages. The linker finds most of their libraries without it,
 * but Python's `ctypes.util.find_library` and other users of `ldconfig -p` do not. The libraries are untrusted, so
 * `ldconfig` runs inside the sandbox as the job's user. Nothing that runs as root reads the result.
 */
import { chmod, writeFile } from 'node:fs/promises'
import { PrivilegedError } from '../error.ts'
import { HELPER_TIMEOUT_MS } from '../host/awake.ts'
import type { ExecSpec, SandboxProcess } from '../verbs.ts'

/** A cache takes about 100 bytes for each library. */
const MAX_BYTES = 2 ** 24

/**
 * Searches the host's library folders, those of the current cache (which may include a GPU driver's), and those that
 * the packages configure. If libraries share a name, the first wins.
 */
const SCRIPT = `set -e
folder=$(mktemp -d)
trap 'rm -r "$folder"' EXIT
{
  echo 'include /etc/ld.so.conf'
  ldconfig -p | sed -n 's|.* => \\(.*\\)/[^/]*$|\\1|p' | sort -u
  echo 'include /usr/lib/swarm/etc/ld.so.conf.d/*.conf'
} > "$folder/conf"
ldconfig -X -i -f "$folder/conf" -C "$folder/cache"
cat "$folder/cache"`

/** Writes the cache to a host file. @throws PrivilegedError attach-failed */
export async function writeLibraryCache(
  file: string,
  exec: (spec: ExecSpec) => Promise<SandboxProcess>
): Promise<void> {
  const env = { PATH: '/usr/sbin:/usr/bin:/sbin:/bin', LC_ALL: 'C' }
  const child = await exec({ argv: ['/bin/sh', '-c', SCRIPT], env, cwd: '/', stdout: 'pipe' })
  child.stdin.end()
  const stop = (reason: string): void => {
    child.kill('SIGKILL')
    child.stdout?.destroy(failure(reason))
  }
  using _ = setTimeout(() => stop(`did not end within ${HELPER_TIMEOUT_MS / 1000} s`), HELPER_TIMEOUT_MS)
  const chunks: Buffer[] = []
  let bytes = 0
  for await (const chunk of child.stdout as AsyncIterable<Buffer>) {
    chunks.push(chunk)
    bytes += chunk.length
    if (bytes > MAX_BYTES) stop(`wrote more than ${MAX_BYTES} bytes`)
  }
  const { code, signal } = await child.exited
  if (code !== 0) throw failure(`ended with ${signal ?? `exit code ${code}`}`)
  await writeFile(file, chunks)
  await chmod(file, 0o644)
}

function failure(reason: string): PrivilegedError {
  return new PrivilegedError('attach-failed', `cannot list the libraries of the packages: ldconfig ${reason}`)
}
