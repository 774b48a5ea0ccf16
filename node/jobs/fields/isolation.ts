/** What a job requires of its providers' sandboxes. */
import { ANY_SANDBOX, withGuarantee } from '../../../protocol/fit/isolation.ts'

interface Job {
  needs: { isolation?: string | undefined }
  command: readonly string[]
  env: Record<string, string>
  setup?: string | undefined
}

/** `swarm serve` passes this word to its engine, and providers adapt it. */
const MODEL_FOLDER = '/data/model'
const FIXED_PATH =
  /(?:(?<![\w.~})/*-]|(?:\$\w+|[})])")|\{\w+:?-|file:\/\/|sqlite:\/\/\/)\/(work|data|ray|env|swarm)(?![\w.-])/

/** A job that names a path like /data needs it, unless its user says `any`. Providers adapt PYTHONPATH and Swarm's variables. */
export function isolationOf({ needs, command, env, setup = '' }: Job): string {
  const values = Object.entries(env).flatMap(([name, value]) => (/^(PYTHONPATH$|SWARM_)/.test(name) ? [] : value))
  const words = command.filter((word) => word !== MODEL_FOLDER)
  const namesPath =
    needs.isolation !== ANY_SANDBOX && [...words, setup, ...values].some((text) => FIXED_PATH.test(text))
  return (namesPath ? withGuarantee(needs, 'paths') : needs).isolation ?? ANY_SANDBOX
}
