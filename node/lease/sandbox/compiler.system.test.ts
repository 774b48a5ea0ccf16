import test from 'ava'
import { findEnvironment } from '../environment/environment.ts'
import { unavailableReason } from '../../machine/privileged/_lab.ts'
import { Sandboxes } from '../../machine/privileged/_sandboxes.ts'
import { checkCompiler, COMPILE_PROGRAM, readCompilerReport } from './compiler.ts'
import { readOnlyPaths, sandboxEnvironment } from './spec.ts'

const environment = await findEnvironment()
const here = environment === undefined ? undefined : await checkCompiler(environment)
const reason = [await unavailableReason(), here === undefined ? 'needs Ray: swarm setup' : here.problem]
  .filter((text) => text !== '')
  .join('; ')
const real = reason === '' ? test.serial : test.serial.skip

real(
  `[needs root, wireguard, bubblewrap, gcc, Ray${reason === '' ? '' : `: ${reason}`}] a job compiles a module for the managed Python and runs it`,
  async (t) => {
    const sandboxes = new Sandboxes('k')
    try {
      const { name } = await sandboxes.create({ readOnly: readOnlyPaths(environment!) })
      const argv = [environment!.python, '-I', '-c', COMPILE_PROGRAM]
      const { output, code } = await sandboxes.sh(name, '', { argv, env: sandboxEnvironment(environment!) })
      t.is(code, 0)
      t.deepEqual(readCompilerReport(output, environment!), here)
    } finally {
      await sandboxes.close()
    }
  }
)
