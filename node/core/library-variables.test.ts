import test from 'ava'
import { asCaller, withCallerPython } from './caller-env.ts'
import { libraryVariablesOf, withLibraryVariables } from './library-variables.ts'

test("a job gets the shell's values, unless it has its own, and no more threads than cores", (t) => {
  const shell = { OMP_NUM_THREADS: '1', MKL_NUM_THREADS: '64', BLIS_NUM_THREADS: '64', PYTHONHASHSEED: '42', A: '1' }
  const { env, notes } = withLibraryVariables({ BLIS_NUM_THREADS: '9' }, shell, 2.5)
  t.deepEqual(env, { OMP_NUM_THREADS: '1', MKL_NUM_THREADS: '2', BLIS_NUM_THREADS: '9', PYTHONHASHSEED: '42' })
  t.regex(notes.join('\n'), /^MKL_NUM_THREADS is 2, .* your 64.*$/)
})

test("a client's job has the client's values, and not those of the node", (t) => {
  const nodeEnv = { OMP_NUM_THREADS: '8', MKL_NUM_THREADS: '8' }
  const env = asCaller('OMP_NUM_THREADS=1', () => withCallerPython(nodeEnv))
  t.deepEqual(libraryVariablesOf(env), { libraryVariables: { OMP_NUM_THREADS: '1' } })
})
