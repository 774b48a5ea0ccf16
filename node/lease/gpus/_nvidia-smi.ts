/** For tests: an `nvidia-smi` that replays texts again and again, first on the PATH of this process. */
import { writeFileSync } from 'node:fs'
import { chmod, mkdtemp, rm, writeFile } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import type { ExecutionContext } from 'ava'

export interface Replayed {
  /** What the loop over all GPUs prints each time. */
  gpus: string
  /** What the loop over processes prints each time. */
  processes: string
  /** A field of `--query-gpu` that this driver does not have. */
  unknownField?: string
}

/** Returns the folder, in which `started` has the id of each process that was started. */
export async function replayNvidiaSmi(t: ExecutionContext, replayed: Replayed): Promise<string> {
  const { gpus, processes, unknownField = 'no.field' } = replayed
  const folder = await mkdtemp(join(tmpdir(), 'swarm-smi-'))
  t.teardown(() => rm(folder, { recursive: true, force: true }))
  await writeFile(join(folder, 'gpus'), gpus)
  await writeFile(join(folder, 'processes'), processes)
  const script = `#!/bin/sh
cd ${folder} || exit 1
echo $$ >> started
case "$*" in
  *${unknownField}*) echo 'Field "${unknownField}" is not a valid field to query.'; exit 2 ;;
  *--query-gpu*-l*) file=gpus ;;
  *-d\\ PIDS*-l*) file=processes ;;
  *) exit 2 ;;
esac
while cat $file; do sleep 0.05; done
`
  writeFileSync(join(folder, 'nvidia-smi'), script)
  await chmod(join(folder, 'nvidia-smi'), 0o755)
  const before = process.env.PATH
  process.env.PATH = `${folder}:${before}`
  t.teardown(() => {
    process.env.PATH = before
  })
  return folder
}
