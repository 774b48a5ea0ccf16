import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import test from 'ava'
import { mpiWarning } from './command.ts'

test('mpirun gets a warning if it leaves providers idle, or runs once despite --per-node', (t) => {
  const warning = (line: string, isPerNode = false): string => mpiWarning(line.split(' '), '', isPerNode) ?? ''
  t.regex(warning('mpirun -H localhost:4 ./a.out'), /stay idle/)
  t.regex(warning('mpiexec -n 2 ./a.out', true), /SWARM_MPI=local/)
  for (const line of ['mpirun -H localhost,rank1 ./a.out', 'mpirun ./a.out', 'serve --host localhost -v'])
    t.is(warning(line), '')
})

test('so does mpirun in a script that another script calls', (t) => {
  const dir = mkdtempSync(join(tmpdir(), 'swarm-mpi-'))
  t.teardown(() => rmSync(dir, { recursive: true }))
  writeFileSync(join(dir, 'run.sh'), './inner # see run.sh\necho run.sh')
  const warning = (text: string): string => {
    writeFileSync(join(dir, 'inner'), `#!/bin/sh\n${text}\n`)
    return mpiWarning(['bash', 'run.sh'], dir, false) ?? ''
  }
  for (const flag of ['--hostfile hosts', '-f hosts', '-H localhost:4'])
    t.regex(warning(`mpirun -n 4 \\\n  ${flag} ./a.out`), /stay idle/)
  mkdirSync(join(dir, 'bin'))
  writeFileSync(join(dir, 'bin/go.sh'), 'mpirun -f hosts ./a.out')
  for (const text of ['cd bin && ./go.sh', 'bash /work/bin/go.sh']) t.regex(warning(text), /stay idle/)
  for (const line of ['bash /work/bin/go.sh', 'bash ../bin/go.sh', 'cd /work && bin/go.sh'])
    t.regex(mpiWarning([line], join(dir, 'subdir'), false, dir) ?? '', /stay idle/)
  for (const text of ['# mpirun -f hosts ./a.out', 'mpirun -n 4 ./a.out -f input']) t.is(warning(text), '')
})
