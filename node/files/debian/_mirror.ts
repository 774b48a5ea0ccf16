/** For tests: a mirror of Debian on loopback, with small packages that are made on the spot. */
import { execFileSync } from 'node:child_process'
import { hash } from 'node:crypto'
import { gzipSync } from 'node:zlib'
import { type RawEntry, rawTar } from '../archive/_tar.ts'
import { listen, sendFile } from '../web/_server.ts'
import { RELEASE } from './release.ts'

export interface MiniPackage {
  name: string
  version?: string
  /** Where it is published, if not in the release itself. Their lists are packed with the program xz. */
  suite?: 'updates' | 'security'
  /** Fields as the index has them, such as `Depends`. */
  fields?: Record<string, string>
  files?: RawEntry[]
  /** The script that Debian runs after it has unpacked the package. */
  script?: string
}

export interface TestMirror {
  /** For the setting `aptMirror`. */
  url: string
  /** Paths that were asked for. */
  asked: string[]
  /** What the mirror has from now on. */
  publish: (packages: readonly MiniPackage[]) => void
  /** What it answers in place of its files, by path. */
  wrong: Map<string, Buffer>
  /** Paths that it does not have. */
  absent?: RegExp
  close: () => void
}

/** @param port by default any free one */
export async function testMirror(packages: readonly MiniPackage[], port = 0): Promise<TestMirror> {
  let files = new Map<string, Buffer>()
  const server = await listen((request, response) => {
    const path = decodeURIComponent(request.url ?? '').slice(1)
    mirror.asked.push(path)
    const bytes = mirror.wrong.get(path) ?? files.get(path)
    if (bytes === undefined || mirror.absent?.test(path) === true) return void response.writeHead(404).end()
    sendFile(request, response, bytes)
  }, port)
  const mirror: TestMirror = {
    url: server.url,
    asked: [],
    publish: (some) => void (files = filesOf(some)),
    wrong: new Map(),
    close: server.close
  }
  mirror.publish(packages)
  return mirror
}

function filesOf(packages: readonly MiniPackage[]): Map<string, Buffer> {
  return new Map(
    ([undefined, 'updates', 'security'] as const).flatMap((suite) => {
      const files = suiteFiles(
        packages.filter((one) => one.suite === suite),
        suite
      )
      return [...files].map(
        ([path, bytes]) => [suite === 'security' ? `debian-security/${path}` : path, bytes] as const
      )
    })
  )
}

function suiteFiles(packages: readonly MiniPackage[], suite: MiniPackage['suite']): Map<string, Buffer> {
  const files = new Map<string, Buffer>()
  const pool = suite === 'security' ? 'pool/updates' : 'pool'
  const rows = packages.map((one) => {
    const { name, version = '1.0-1', fields = {} } = one
    const path = `${pool}/main/${name[0]}/${name}/${name}_${version.replace(/^\d+:/, '')}_${RELEASE.debianArch}.deb`
    const deb = debOf(one)
    files.set(path, deb)
    const all = {
      Package: name,
      Version: version,
      ...fields,
      Filename: path,
      Size: deb.length,
      SHA256: hash('sha256', deb)
    }
    return Object.entries(all).map(([field, value]) => `${field}: ${value}\n`)
  })
  const text = rows.map((lines) => lines.join('')).join('\n')
  const isXz = suite !== undefined && packages.length > 0
  const index = isXz ? execFileSync('xz', { input: text }) : gzipSync(text)
  const dist = `dists/${RELEASE.suite}${suite === undefined ? '' : `-${suite}`}`
  const folder = `main/binary-${RELEASE.debianArch}`
  files.set(`${dist}/${folder}/by-hash/SHA256/${hash('sha256', index)}`, index)
  const digests = `SHA256:\n ${hash('sha256', index)} ${index.length} ${folder}/Packages.${isXz ? 'xz' : 'gz'}\n`
  files.set(`${dist}/Release`, Buffer.from(`Suite: oldstable\nAcquire-By-Hash: yes\n${digests}`))
  return files
}

/** A package is an archive of `ar` with two archives of `tar`. */
export function debOf({ files = [], script = '' }: Pick<MiniPackage, 'files' | 'script'>): Buffer {
  const control = rawTar(script === '' ? [] : [{ path: './postinst', content: script, mode: 0o755 }])
  const members: Array<[string, Buffer]> = [
    ['debian-binary', Buffer.from('2.0\n')],
    ['control.tar.gz', gzipSync(control)],
    ['data.tar.gz', gzipSync(rawTar(files))]
  ]
  const parts = members.map(([name, bytes]) => {
    const head = `${name.padEnd(16)}${'0'.padEnd(12)}${'0'.padEnd(6)}${'0'.padEnd(6)}${'100644'.padEnd(8)}`
    return Buffer.concat([
      Buffer.from(`${head}${String(bytes.length).padEnd(10)}\`\n`),
      bytes,
      Buffer.alloc(bytes.length % 2, '\n')
    ])
  })
  return Buffer.concat([Buffer.from('!<arch>\n'), ...parts])
}
