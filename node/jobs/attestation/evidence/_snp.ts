/** A processor with a chain like AMD's, for tests. It needs `openssl`. */
import { execFileSync } from 'node:child_process'
import { createHash, createPublicKey, sign, X509Certificate } from 'node:crypto'
import { mkdtempDisposableSync, readFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'

export interface SoftChip {
  /** VCEK, ASK and ARK in PEM, valid for two days. */
  chain: string[]
  roots: string[]
  /** A report in Azure's format. `change` alters AMD's part before it is signed. */
  report(runtimeData: Buffer, change?: (report: Buffer) => void): Buffer
}

export function softChip(): SoftChip {
  using folder = mkdtempDisposableSync(join(tmpdir(), 'snp-'))
  const read = (file: string): string => readFileSync(join(folder.path, file), 'utf8')
  const issue = (name: string, options: string): string => {
    const line = `req -x509 -nodes -sha384 -days 2 -subj /CN=${name} -keyout ${name}.key -out ${name} ${options}`
    execFileSync('openssl', line.split(' '), { cwd: folder.path, stdio: 'pipe', timeout: 60_000 })
    return read(name)
  }
  const pss = '-sigopt rsa_padding_mode:pss'
  const ark = issue('ark', `${pss} -newkey rsa:2048`)
  const ask = issue('ask', `${pss} -newkey rsa:2048 -CA ark -CAkey ark.key`)
  const vcek = issue('vcek', `${pss} -newkey ec -pkeyopt ec_paramgen_curve:P-384 -CA ask -CAkey ask.key`)
  const key = read('vcek.key')
  return {
    chain: [vcek, ask, ark],
    roots: [createHash('sha256').update(new X509Certificate(ark).raw).digest('hex')],
    report: (runtimeData, change) => {
      const hcl = Buffer.alloc(1236)
      hcl.write('HCLA')
      hcl.writeUInt32LE(2, 1224)
      hcl.writeUInt32LE(runtimeData.length, 1232)
      const report = hcl.subarray(32)
      report.writeUInt32LE(0x3001f, 0x08) // Azure's policy
      report.set(createHash('sha256').update(runtimeData).digest(), 0x50)
      change?.(report)
      const signature = sign('sha384', report.subarray(0, 0x2a0), { key, dsaEncoding: 'ieee-p1363' })
      report.set(signature.subarray(0, 48).toReversed(), 0x2a0)
      report.set(signature.subarray(48).toReversed(), 0x2e8)
      return Buffer.concat([hcl, runtimeData, Buffer.alloc(100)])
    }
  }
}

export function runtimeDataOf(key: string): Buffer {
  const parsed = createPublicKey({ key: Buffer.from(key, 'base64'), format: 'der', type: 'spki' })
  return Buffer.from(JSON.stringify({ keys: [{ kid: 'HCLAkPub', ...parsed.export({ format: 'jwk' }) }] }))
}
