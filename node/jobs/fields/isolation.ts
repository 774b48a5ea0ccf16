/** What a job requires of its providers' sandboxes. */
import { ANY_SANDBOX, withGuarantee } from '../../../protocol/fit/isolation.ts'
import { WORK_PATHS } from '../../lease/sandbox/variable-paths.ts'

interface Job {
  needs: { isolation?: string | undefined }
  command: readonly string[]
  env: Record<string, string>
  shellEnv?: string | string[] | undefined
  setup?: string | undefined
}

/** `swarm serve` passes this argument to its engine. Providers rewrite it, so it does not count as a fixed path. */
const MODEL_FOLDER = '/data/model'
const ALWAYS_REWRITTEN = /^(PYTHONPATH$|SWARM_)/
const FIXED_PATH =
  /(?:(?<![\w.~})/*-]|(?:\$\w+|[})])")|\{\w+:?-|file:\/\/|sqlite:\/\/\/)\/(work|data|ray|env|swarm)(?![\w.-])/

/**
 * Returns the job's isolation requirement. A job that mentions a fixed path like /data needs a sandbox that mounts its
 * directories at those paths (the `paths` guarantee), unless the user specifies `any`. PYTHONPATH and Swarm's variables
 * are exempt, because providers rewrite them.
 */
export function isolationOf({ needs, command, env, shellEnv, setup = '' }: Job): string {
  const translated = pathVariablesOf({ env, shellEnv })
  const values = Object.entries(env)
    .filter(([name]) => !ALWAYS_REWRITTEN.test(name))
    .map(([name, value]) => (translated.includes(name) ? value.replaceAll(WORK_PATHS, '.') : value))
  const args = command.filter((arg) => arg !== MODEL_FOLDER)
  const usesFixedPath =
    needs.isolation !== ANY_SANDBOX && [...args, setup, ...values].some((text) => FIXED_PATH.test(text))
  return (usesFixedPath ? withGuarantee(needs, 'paths') : needs).isolation ?? ANY_SANDBOX
}

/** The variables of `--shell-env` that a sandbox without fixed paths has to rewrite. */
export function pathVariablesOf({ env, shellEnv = [] }: Pick<Job, 'env' | 'shellEnv'>): string[] {
  return Object.entries(env)
    .filter(
      ([name, value]) => [shellEnv].flat().includes(name) && !ALWAYS_REWRITTEN.test(name) && value.match(WORK_PATHS)
    )
    .map(([name]) => name)
}
