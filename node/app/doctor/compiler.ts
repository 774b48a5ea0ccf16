/** Checks the C compiler, which jobs need that compile code for GPUs while they run. */
import { environmentOfNode } from '../../lease/environment/environment.ts'
import { checkCompiler, type CompilerReport } from '../../lease/sandbox/compiler.ts'
import { checkOf, fine, type Finding, warn } from './check.ts'

export const compiler = checkOf('compiler', 'C compiler', 'provider', async ({ config }) => {
  const environment = await environmentOfNode(config)
  return environment === undefined
    ? fine('checked once Python and Ray are installed')
    : compilerFindings(await checkCompiler(environment))
})

export function compilerFindings({ compiler = '', problem, fix }: CompilerReport): Finding[] {
  if (problem === '') return fine(compiler)
  const command = fix.startsWith('apt-get') && process.getuid?.() !== 0 ? `sudo ${fix}` : fix
  return warn(`${problem}, so jobs with torch.compile, Triton or vLLM fail`, command)
}
