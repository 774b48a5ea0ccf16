/** Carries the variables that name a user's git settings, model hub and Python environment from a command to the node, which may have other ones. */
import { AsyncLocalStorage } from 'node:async_hooks'

/** Its value is encoded like a query string. */
export const CALLER_HEADER = 'swarm-caller-env'

const OF_PYTHON = ['VIRTUAL_ENV', 'CONDA_PREFIX', 'CONDA_DEFAULT_ENV']
/** The indexes from which that environment was filled. */
const OF_INDEXES = ['INDEX_URL', 'EXTRA_INDEX_URL', 'FIND_LINKS', 'CONFIG_FILE']
  .flatMap((name) => [`PIP_${name}`, `UV_${name}`])
  .concat('UV_INDEX', 'UV_DEFAULT_INDEX')
/** The Python client has the same list, except for SUDO_HOME, which only a confined node needs. */
const NAMES = [
  'HOME',
  'XDG_CONFIG_HOME',
  'GIT_CONFIG_GLOBAL',
  'SUDO_UID',
  'SUDO_HOME',
  'HF_ENDPOINT',
  ...OF_PYTHON,
  ...OF_INDEXES
]

const caller = new AsyncLocalStorage<URLSearchParams | undefined>()

export function callerHeaders(more: NodeJS.ProcessEnv = {}): Record<string, string> {
  const set = Object.entries({ ...callerEnv(), ...more }).filter(
    (pair): pair is [string, string] => pair[1] !== undefined
  )
  return { [CALLER_HEADER]: new URLSearchParams(set).toString() }
}

/** Runs the work of a request with the variables of its header. */
export function asCaller<T>(header: string | undefined, work: () => T): T {
  return caller.run(header === undefined ? undefined : new URLSearchParams(header), work)
}

/** Those of the current request, or else of this process. */
export function callerEnv(): NodeJS.ProcessEnv {
  const sent = caller.getStore()
  return Object.fromEntries(NAMES.map((name) => [name, sent ? (sent.get(name) ?? undefined) : process.env[name]]))
}

/** The node's variables with the caller's Python environment. The one that was active when the node started is not hers. */
export function withCallerPython(own = process.env): NodeJS.ProcessEnv {
  const kept = Object.entries(own).filter(([name]) => !OF_PYTHON.includes(name))
  const sent = [...(caller.getStore() ?? [])].filter(([name]) => [...OF_PYTHON, ...OF_INDEXES].includes(name))
  return Object.fromEntries([...kept, ...sent])
}

/** The same with the caller's model hub too. The node's own token is not for another hub. */
export function requestEnv(own = process.env): NodeJS.ProcessEnv {
  const hub = callerEnv()['HF_ENDPOINT']?.trim()
  if (!hub || hub === own['HF_ENDPOINT']?.trim()) return withCallerPython(own)
  return { ...withCallerPython(own), HF_ENDPOINT: hub, HF_HUB_DISABLE_IMPLICIT_TOKEN: '1' }
}
