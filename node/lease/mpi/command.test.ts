import test from 'ava'
import { mpiWarning } from './command.ts'

test('mpirun gets a warning if it leaves providers idle, or runs once despite --per-node', (t) => {
  const warning = (line: string, isPerNode = false): string => mpiWarning(line.split(' '), isPerNode) ?? ''
  t.regex(warning('mpirun -H localhost:4 ./a.out'), /stay idle/)
  t.regex(warning('mpiexec -n 2 ./a.out', true), /SWARM_MPI=local/)
  for (const line of ['mpirun -H localhost,rank1 ./a.out', 'mpirun ./a.out', 'serve --host localhost -v'])
    t.is(warning(line), '')
})
