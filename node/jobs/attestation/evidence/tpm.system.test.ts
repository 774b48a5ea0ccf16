/** Takes quotes from a software TPM with the real tools. */
import { execFile, spawn, spawnSync } from 'node:child_process'
import { once } from 'node:events'
import { existsSync } from 'node:fs'
import { mkdtempDisposable, writeFile } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { setTimeout } from 'node:timers/promises'
import { promisify } from 'node:util'
import test, { type ExecutionContext } from 'ava'
import { AttestationError } from './errors.ts'
import { checkQuote, qualifyingData } from './quote.ts'
import { readIdentity, takeQuote } from './tpm.ts'

const missing = ['swtpm', 'tpm2_quote'].find((program) => spawnSync(program, ['--version']).error)
const reason = missing ? `(skipped: ${missing} is not installed) ` : ''
const real = reason === '' ? test.serial : test.serial.skip
const qualifying = qualifyingData({ network: 'net', owner: 'alice', peer: 'server', nonce: '1' })
const never = new AbortController().signal

/** Returns its folder, and a way to run a command line of the tools there. */
async function startTpm(t: ExecutionContext): Promise<{ folder: string; run: (line: string) => Promise<unknown> }> {
  const folder = await mkdtempDisposable(join(tmpdir(), 'swtpm-'))
  const socket = join(folder.path, 'tpm')
  const sockets = [`--server=type=unixio,path=${socket}`, `--ctrl=type=unixio,path=${socket}.ctrl`]
  const state = [`--tpmstate=dir=${folder.path}`, '--flags=not-need-init,startup-clear']
  const swtpm = spawn('swtpm', ['socket', '--tpm2', ...sockets, ...state], { stdio: 'ignore' })
  const exited = once(swtpm, 'exit')
  t.teardown(async () => {
    swtpm.kill('SIGKILL')
    await exited
    await folder.remove()
  })
  for (let i = 0; i < 600 && !(existsSync(socket) && existsSync(`${socket}.ctrl`)); i++) await setTimeout(50)
  process.env['TPM2TOOLS_TCTI'] = `swtpm:path=${socket}`
  const run = (line: string) => promisify(execFile)('sh', ['-ec', line], { cwd: folder.path, timeout: 60_000 })
  return { folder: folder.path, run }
}

real(`${reason}quotes have the enrolled key, follow the registers, and pass tpm2_checkquote`, async (t) => {
  const { folder, run } = await startTpm(t)
  const identity = await readIdentity()
  t.is(identity.hardwareReport, undefined)
  const before = await takeQuote(qualifying, never)
  await run(`tpm2_pcrextend 12:sha256=${'01'.repeat(32)}`)
  const after = await takeQuote(qualifying, never)
  for (const evidence of [before, after]) {
    checkQuote(evidence, qualifying)
    t.like(evidence, identity)
  }
  t.not(after.pcrs[12], before.pcrs[12])
  t.deepEqual({ ...after.pcrs, 12: before.pcrs[12] }, before.pcrs)
  t.throws(() => checkQuote({ ...after, pcrs: before.pcrs }, qualifying), { instanceOf: AttestationError })

  await writeFile(join(folder, 'key'), `-----BEGIN PUBLIC KEY-----\n${after.key}\n-----END PUBLIC KEY-----\n`)
  await writeFile(join(folder, 'message'), after.message, 'base64')
  await writeFile(join(folder, 'signature'), after.signature, 'base64')
  await t.notThrowsAsync(
    run(`tpm2_checkquote -u key -m message -s signature -g sha256 -q ${qualifying.toString('hex')}`)
  )
})

real(`${reason}Azure's key and report are used where they exist, unless the key could forge quotes`, async (t) => {
  const { folder, run } = await startTpm(t)
  const own = await readIdentity()
  const report = Buffer.alloc(2048, 'report')
  await writeFile(join(folder, 'report'), report)
  const createKey = (attributes: string) =>
    run(`tpm2_createprimary -G rsa2048:rsassa-sha256:null -a 'sensitivedataorigin|userwithauth|sign|${attributes}' -c key
      tpm2_evictcontrol -c key 0x81000003
      tpm2_flushcontext -t`)
  await run(`tpm2_nvdefine -s ${report.length} 0x01400001
    tpm2_nvwrite -C o -i report 0x01400001`)
  const weakKeys = { restricted: /lacks fixedtpm, fixedparent, so/, 'fixedtpm|fixedparent': /lacks restricted, so/ }
  for (const [attributes, message] of Object.entries(weakKeys)) {
    await createKey(attributes)
    await t.throwsAsync(readIdentity(), { instanceOf: AttestationError, message })
    await t.throwsAsync(takeQuote(qualifying, never), { instanceOf: AttestationError, message })
    await run('tpm2_evictcontrol -c 0x81000003')
  }
  await createKey('fixedtpm|fixedparent|restricted|noda')
  const identity = await readIdentity()
  t.not(identity.key, own.key)
  t.is(identity.hardwareReport, report.toString('base64'))
  const evidence = await takeQuote(qualifying, never)
  checkQuote(evidence, qualifying)
  t.is(evidence.key, identity.key)
})

real(`${reason}a missing TPM or tool is named, and a quote can be cancelled`, async (t) => {
  await using empty = await mkdtempDisposable(join(tmpdir(), 'swtpm-'))
  process.env['TPM2TOOLS_TCTI'] = `device:${empty.path}/none`
  await t.throwsAsync(readIdentity(), { instanceOf: AttestationError, message: /^no TPM 2\.0/ })
  await t.throwsAsync(takeQuote(qualifying, AbortSignal.abort(new Error('stopped'))), { message: 'stopped' })
  const path = process.env['PATH']
  t.teardown(() => void (process.env['PATH'] = path))
  process.env['PATH'] = empty.path
  await t.throwsAsync(readIdentity(), { instanceOf: AttestationError, message: /install the package tpm2-tools/ })
})
