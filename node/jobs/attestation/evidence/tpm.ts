/** Queries this machine's TPM with tpm2-tools. */
import { execFile } from 'node:child_process'
import { mkdtempDisposable, readFile } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { promisify } from 'node:util'
import { AttestationError } from './errors.ts'
import { type Evidence, EvidenceSchema, type Identity, IdentitySchema, MACHINE_PCRS, QUOTED_PCRS } from './schema.ts'

const TIMEOUT_MS = 60_000
const PCR_BYTES = 32
const AZURE_KEY = '0x81000003'
const AZURE_REPORT = '0x1400001'
/** Such a key was created inside the TPM, cannot leave it, and signs no quote that the TPM did not make. */
const REQUIRED_ATTRIBUTES = ['fixedtpm', 'fixedparent', 'sensitivedataorigin', 'restricted', 'sign']
/**
 * The TPM derives the same key from this template each time. `restricted` prevents it from signing forged quotes.
 * Without `noda`, the TPM would count each power loss as a failed password attempt, and lock the key after a few.
 */
const KEY_TEMPLATE = [
  '--hierarchy=e',
  '--key-algorithm=rsa2048:rsassa-sha256:null',
  '--attributes=fixedtpm|fixedparent|sensitivedataorigin|userwithauth|restricted|sign|noda'
]

export async function takeQuote(qualifying: Buffer, signal: AbortSignal): Promise<Evidence> {
  await using folder = await mkdtempDisposable(join(tmpdir(), 'swarm-tpm-'))
  const tools = new TpmTools(folder.path, signal)
  const { handle, key } = await tools.loadKey()
  await tools.runAndFlush('tpm2_quote', [
    `--key-context=${handle}`,
    `--pcr-list=sha256:${QUOTED_PCRS.join()}`,
    `--qualification=${qualifying.toString('hex')}`,
    '--hash-algorithm=sha256',
    '--message=message',
    '--signature=signature',
    '--format=plain',
    '--pcr=pcrs',
    '--pcrs_format=values'
  ])
  return EvidenceSchema.parse({
    key,
    message: await tools.readBase64('message'),
    signature: await tools.readBase64('signature'),
    pcrs: await tools.readPcrs(QUOTED_PCRS)
  })
}

export async function readIdentity(): Promise<Identity> {
  await using folder = await mkdtempDisposable(join(tmpdir(), 'swarm-tpm-'))
  const tools = new TpmTools(folder.path)
  const { handle, key } = await tools.loadKey()
  await tools.run('tpm2_pcrread', [`sha256:${MACHINE_PCRS.join()}`, '--output=pcrs'])
  const identity = IdentitySchema.parse({ key, pcrs: await tools.readPcrs(MACHINE_PCRS) })
  if (handle !== AZURE_KEY) return identity
  await tools.run('tpm2_nvread', [AZURE_REPORT, '--hierarchy=o', '--output=report'])
  return { ...identity, hardwareReport: await tools.readBase64('report') }
}

/** A TPM's owner can put any key at Azure's handle. `publicArea` is the YAML that tpm2_readpublic prints. */
function checkAzureKey(publicArea: string): void {
  const attributes = /^attributes:\s+value: (\S+)/m.exec(publicArea)?.[1]?.split('|') ?? []
  const missing = REQUIRED_ATTRIBUTES.filter((attribute) => !attributes.includes(attribute))
  if (missing.length > 0)
    throw new AttestationError(
      `the TPM's key at Azure's handle ${AZURE_KEY} lacks ${missing.join(', ')}, so its quotes prove nothing; remove that key, or use a new VM`
    )
}

/** Runs tpm2-tools in a folder, where they exchange data through files. */
class TpmTools {
  readonly #folder: string
  readonly #signal: AbortSignal | undefined
  readonly #tcti: string = process.env['TPM2TOOLS_TCTI'] || 'device:/dev/tpmrm0'

  constructor(folder: string, signal?: AbortSignal) {
    this.#folder = folder
    this.#signal = signal
  }

  async loadKey(): Promise<{ handle: string; key: string }> {
    const isAzure = (await this.#has('nv-index', AZURE_REPORT)) && (await this.#has('persistent', AZURE_KEY))
    const output = ['--format=der', '--output=key']
    if (isAzure) checkAzureKey(await this.run('tpm2_readpublic', [`--object-context=${AZURE_KEY}`, ...output]))
    else await this.runAndFlush('tpm2_createprimary', [...KEY_TEMPLATE, '--key-context=key.ctx', ...output])
    return { handle: isAzure ? AZURE_KEY : 'key.ctx', key: await this.readBase64('key') }
  }

  async readBase64(file: string): Promise<string> {
    return await readFile(join(this.#folder, file), 'base64')
  }

  async readPcrs(indexes: readonly number[]): Promise<Record<string, string>> {
    const values = await readFile(join(this.#folder, 'pcrs'))
    if (values.length !== indexes.length * PCR_BYTES) {
      throw new AttestationError("the TPM has no SHA-256 bank; switch it on in the firmware's settings")
    }
    return Object.fromEntries(
      indexes.map((pcr, i) => [pcr, values.toString('hex', i * PCR_BYTES, (i + 1) * PCR_BYTES)])
    )
  }

  /**
   * Runs a tool, then unloads its transient keys. Without a resource manager they would stay loaded, and a TPM may have
   * room for only three.
   */
  async runAndFlush(tool: string, args: string[]): Promise<void> {
    await this.run(tool, args)
    await this.run('tpm2_flushcontext', ['--transient-object'])
  }

  async run(tool: string, args: string[]): Promise<string> {
    try {
      const { stdout } = await promisify(execFile)(tool, args, {
        cwd: this.#folder,
        env: { PATH: process.env['PATH'], TPM2TOOLS_TCTI: this.#tcti },
        signal: this.#signal,
        timeout: TIMEOUT_MS,
        killSignal: 'SIGKILL'
      })
      return stdout
    } catch (cause) {
      this.#signal?.throwIfAborted()
      throw new AttestationError(this.#explain(tool, cause as ExecFailure), { cause })
    }
  }

  async #has(kind: string, handle: string): Promise<boolean> {
    const listed = await this.run('tpm2_getcap', [`handles-${kind}`])
    return listed.split(/\s+/).some((word) => Number(word) === Number(handle))
  }

  #explain(tool: string, { code, killed, stderr = '' }: ExecFailure): string {
    if (code === 'ENOENT') return `${tool} is not installed; install the package tpm2-tools`
    if (killed) return `the TPM did not answer ${tool} within ${TIMEOUT_MS / 1000} s`
    if (stderr.includes('Could not load tcti')) {
      return `no TPM 2.0 can be opened at ${this.#tcti}; switch it on in the settings of the firmware or virtual machine`
    }
    return `${tool} failed: ${/^ERROR: (.*)/m.exec(stderr)?.[1] ?? stderr.trim()}`
  }
}

interface ExecFailure {
  code?: string | number
  killed?: boolean
  stderr?: string
}
