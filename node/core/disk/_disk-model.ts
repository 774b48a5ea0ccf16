/** A disk that keeps only what POSIX promises, fed with the system calls that strace has recorded. */
import { dirname } from 'node:path'
import { isWithin, pathsOverlap } from '../../machine/privileged/host/within.ts'

export const STRACE = [
  ...['strace', '-f', '-qq', '-y', '--seccomp-bpf', '-s', '1024', '-e', 'status=successful', '-e'],
  'trace=/^(openat|mkdir|mkdirat|rename|renameat2?|link|linkat|p?write(64|v2?)?|copy_file_range|sendfile|f(data)?sync|syncfs)$'
]

/** A program prints this, and then a path, when it has told somebody that the file is safe. */
export const ACKNOWLEDGED = 'acknowledged '

/** For each acknowledged path, what a power cut at that moment could have taken from it. */
export function lossesIn(trace: string): Map<string, string[]> {
  /** Files with bytes that were not synced. */
  const bytes = new Set<string>()
  /** Paths whose folder was not synced since they got their name. */
  const names = new Set<string>()
  const known = new Set<string>()
  const losses = new Map<string, string[]>()
  const name = (path: string): void => void [names.add(path), known.add(path)]
  for (const line of trace.split('\n')) {
    const call = /^\d+ +(\w+)\(/.exec(line)?.[1] ?? ''
    const [first = '', second = ''] = [...line.matchAll(/"([^"]*)"/g)].map(([, text]) => text)
    const [file = '', other = ''] = [...line.matchAll(/\d<(\/[^>]*)>/g)].map(([, path]) => path)
    if (call === 'write' && first.startsWith(ACKNOWLEDGED)) {
      const path = first.slice(ACKNOWLEDGED.length).replace(/\\n$/, '')
      losses.set(path, [
        ...(known.has(path) ? [] : ['it was never written']),
        ...[...bytes].filter((each) => isWithin(each, path)).map((each) => `bytes of ${each}`),
        ...[...names].filter((each) => pathsOverlap(each, path)).map((each) => `name of ${each}`)
      ])
    } else if (call.startsWith('mkdir')) name(first)
    else if (call === 'openat' && line.includes('O_CREAT') && !known.has(first)) name(first)
    else if (call.includes('write') || call === 'sendfile') bytes.add(file)
    else if (call === 'copy_file_range') bytes.add(other)
    else if (call === 'syncfs') for (const set of [bytes, names]) set.clear()
    else if (call.endsWith('sync')) {
      bytes.delete(file)
      for (const path of names) if (dirname(path) === file) names.delete(path)
    } else if (/^(?:rename|link)/.test(call)) {
      for (const set of [bytes, names, known])
        for (const path of [...set].filter((each) => isWithin(each, first))) {
          if (call.startsWith('rename')) set.delete(path)
          set.add(second + path.slice(first.length))
        }
      name(second)
    }
  }
  return losses
}
