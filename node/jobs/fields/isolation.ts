/** What a job requires of its providers' sandboxes. */
import { ANY_SANDBOX, withGuarantee } from '../../../protocol/fit/isolation.ts'

interface Job {
  needs: { isolation?: string | undefined }
  command: readonly string[]
  env: Record<string, string>
  setup?: string | undefined
}

/** `swarm serve` passes this argument to its engine. Providers rewrite it, so it does not count as a fixed path. */
const MODEL_FOLDER = '/data/model'
const FIXED_PATH =
  /(?:(?<![\w.~})/*-]|(?:\$\w+|[})])")|\{\w+:?-|file:\/\/|sqlite:\/\/\/)\/(work|data|ray|env|swarm)(?![\w.-])/

/**
 * Returns the job's isolation requirement. A job that mentions a fixed path like /data needs a sandbox that mounts its
 * directories at those paths (the `paths` guarantee), unless the user specifies `any`. PYTHONPATH and Swarm's variables
 * are exempt, because providers rewrite them.
 */
export function isolationOf({ needs, command, env, setup = '' }: Job): string {
  const values = Object.entries(env).flatMap(([name, value]) => (/^(PYTHONPATH$|SWARM_)/.test(name) ? [] : value))
  const args = command.filter((arg) => arg !== MODEL_FOLDER)
  const usesFixedPath =
    needs.isolation !== ANY_SANDBOX && [...args, setup, ...values].some((text) => FIXED_PATH.test(text))
  return (usesFixedPath ? withGuarantee(needs, 'paths') : needs).isolation ?? ANY_SANDBOX
}
