/** Checks for a C compiler, which jobs need in order to compile GPU code at run time. */
import { environmentOfNode } from '../../lease/environment/environment.ts'
import { checkCompiler, type CompilerReport } from '../../lease/sandbox/compiler.ts'
import { defineCheck, pass, type Finding, warn } from './check.ts'

export const compiler = defineCheck('compiler', 'C compiler', 'provider', async ({ config }) => {
  const environment = await environmentOfNode(config)
  return environment === undefined
    ? pass('checked once Python and Ray are installed')
    : compilerFindings(await checkCompiler(environment))
})

export function compilerFindings({ compiler = '', problem, fix }: CompilerReport): Finding[] {
  if (problem === '') return pass(compiler)
  const command = fix.startsWith('apt-get') && process.getuid?.() !== 0 ? `sudo ${fix}` : fix
  return warn(`${problem}, so jobs with torch.compile, Triton or vLLM fail`, command)
}
