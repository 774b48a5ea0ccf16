/**
 * Forwards a command's environment variables for git, the model hub and Python to the node, whose own values may
 * differ.
 */
import { AsyncLocalStorage } from 'node:async_hooks'
import { LIBRARY_VARIABLES } from './library-variables.ts'

/** The header that carries the variables, encoded as a query string. */
export const CALLER_HEADER = 'swarm-caller-env'

const PYTHON_ENV_VARS = ['VIRTUAL_ENV', 'CONDA_PREFIX', 'CONDA_DEFAULT_ENV']
/** The package indexes that the caller's Python environment was installed from. */
const PACKAGE_INDEX_VARS = ['INDEX_URL', 'EXTRA_INDEX_URL', 'FIND_LINKS', 'CONFIG_FILE']
  .flatMap((name) => [`PIP_${name}`, `UV_${name}`])
  .concat('UV_INDEX', 'UV_DEFAULT_INDEX')
/** The Python client has the same list, except for SUDO_HOME, which only a confined node needs. */
const FORWARDED_VARS = [
  'HOME',
  'XDG_CONFIG_HOME',
  'GIT_CONFIG_GLOBAL',
  'SUDO_UID',
  'SUDO_HOME',
  'HF_ENDPOINT',
  'TZ',
  ...LIBRARY_VARIABLES,
  ...PYTHON_ENV_VARS,
  ...PACKAGE_INDEX_VARS
]

const callerStorage = new AsyncLocalStorage<URLSearchParams | undefined>()

export function callerHeaders(extraVariables: NodeJS.ProcessEnv = {}): Record<string, string> {
  const definedPairs = Object.entries({ ...callerEnv(), ...extraVariables }).filter(
    (pair): pair is [string, string] => pair[1] !== undefined
  )
  return { [CALLER_HEADER]: new URLSearchParams(definedPairs).toString() }
}

/** Runs a request handler with the variables from the request's header. */
export function asCaller<T>(header: string | undefined, work: () => T): T {
  return callerStorage.run(header === undefined ? undefined : new URLSearchParams(header), work)
}

/** The forwarded variables of the current request, or this process's values outside a request. */
export function callerEnv(): NodeJS.ProcessEnv {
  const callerVariables = callerStorage.getStore()
  return Object.fromEntries(
    FORWARDED_VARS.map((name) => [name, callerVariables ? (callerVariables.get(name) ?? undefined) : process.env[name]])
  )
}

/**
 * The node's environment, with the caller's Python variables, library variables and TZ in place of its own. The virtualenv that was active
 * when the node started is not the caller's.
 */
export function withCallerPython(nodeEnv = process.env): NodeJS.ProcessEnv {
  const onlyOfCaller = [...PYTHON_ENV_VARS, ...LIBRARY_VARIABLES]
  const nodeVariables = Object.entries(nodeEnv).filter(([name]) => !onlyOfCaller.includes(name))
  const callerVariables = [...(callerStorage.getStore() ?? [])].filter(([name]) =>
    [...onlyOfCaller, ...PACKAGE_INDEX_VARS, 'TZ'].includes(name)
  )
  return Object.fromEntries([...nodeVariables, ...callerVariables])
}

/**
 * Like `withCallerPython`, and also applies the caller's model hub. The node's own token is never sent to a different
 * hub.
 */
export function requestEnv(nodeEnv = process.env): NodeJS.ProcessEnv {
  const hub = callerEnv()['HF_ENDPOINT']?.trim()
  if (!hub || hub === nodeEnv['HF_ENDPOINT']?.trim()) return withCallerPython(nodeEnv)
  return { ...withCallerPython(nodeEnv), HF_ENDPOINT: hub, HF_HUB_DISABLE_IMPLICIT_TOKEN: '1' }
}
