/** The preload behind `MACOS_ENV`. Plain JavaScript, since npm scripts start on Node 20. */
import fs from 'node:fs'
import { syncBuiltinESMExports } from 'node:module'

const realPlatform = process.platform

/** Only Swarm's code is deceived. Node and the npm packages must go on loading this machine's binaries. */
function platform() {
  const { prepareStackTrace, stackTraceLimit } = Error
  Object.assign(Error, { prepareStackTrace: (_, sites) => sites, stackTraceLimit: 1 })
  const trace = {}
  Error.captureStackTrace(trace, platform)
  const file = trace.stack[0]?.getFileName() ?? ''
  Object.assign(Error, { prepareStackTrace, stackTraceLimit })
  return /^node:|\/node_modules\/(?!\.cache\/|swarm\/dist\/)/.test(file) ? realPlatform : 'darwin'
}
Object.defineProperty(process, 'platform', { get: platform })

const withoutKernelFiles = {
  apply: (read, self, [path, ...rest]) =>
    read.call(self, /^\/(proc|sys)(\/|$)/.test(path) ? `/nonexistent${path}` : path, ...rest)
}
for (const api of [fs, fs.promises])
  for (const name of Object.keys(api))
    if (/^(access|exists|l?stat|open|opendir|read(File|dir|link))(Sync)?$/.test(name))
      api[name] = new Proxy(api[name], withoutKernelFiles)
syncBuiltinESMExports()
