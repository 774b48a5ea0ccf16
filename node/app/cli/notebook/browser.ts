/** Opens an address in the browser of this desktop, if there is one. */
import { spawn } from 'node:child_process'
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { setTimeout as delay } from 'node:timers/promises'

/** By then a browser that runs has read the file. One that starts needs longer, and the address is on the terminal. */
const READ_MS = 5000

/** The address comes from the node, which must not put markup into a local file or send the browser elsewhere. */
const LOCAL_PAGE = /^http:\/\/(?:127\.0\.0\.1|(?:[\w-]+\.)*localhost):\d+\/[\w./?#=&%~+-]*$/

/** The program that opens files, or undefined without a desktop. Over SSH, the browser would open on the other machine. */
export function desktopOpener(platform: NodeJS.Platform, env: NodeJS.ProcessEnv): string | undefined {
  if (env['SSH_CONNECTION'] !== undefined) return undefined
  if (platform === 'darwin') return 'open'
  return env['DISPLAY'] || env['WAYLAND_DISPLAY'] ? 'xdg-open' : undefined
}

/** The arguments of programs can be seen by everybody on this machine, so the address is passed in a private file. */
export async function openBrowser(url: string, env: NodeJS.ProcessEnv = process.env): Promise<void> {
  const opener = desktopOpener(process.platform, env)
  if (opener === undefined || !LOCAL_PAGE.test(url)) return
  const folder = mkdtempSync(join(tmpdir(), 'swarm-page-'))
  try {
    const file = join(folder, 'notebook.html')
    writeFileSync(file, `<!doctype html><meta http-equiv="refresh" content="0;url=${url}"><title>Swarm</title>\n`, {
      mode: 0o600
    })
    const opened = spawn(opener, [file], { detached: true, stdio: 'ignore', env })
    opened.on('error', () => {})
    opened.unref()
    await delay(READ_MS)
  } finally {
    rmSync(folder, { recursive: true, force: true })
  }
}
