/** Opens a URL in the desktop's browser, if there is one. */
import { spawn } from 'node:child_process'
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { setTimeout as delay } from 'node:timers/promises'

/**
 * How long the redirect file is kept: enough for a running browser to read it. A browser that has to start may miss it,
 * but the URL is also printed.
 */
const REDIRECT_FILE_TTL_MS = 5000

/**
 * The URL comes from the node, so validate it: it must not inject markup into a local file, or point the browser at
 * another host.
 */
const LOCAL_URL = /^http:\/\/(?:127\.0\.0\.1|(?:[\w-]+\.)*localhost):\d+\/[\w./?#=&%~+-]*$/

/** The program that opens files, or undefined without a desktop. Over SSH, the browser would open on the other machine. */
export function desktopOpener(platform: NodeJS.Platform, env: NodeJS.ProcessEnv): string | undefined {
  if (env['SSH_CONNECTION'] !== undefined) return undefined
  if (platform === 'darwin') return 'open'
  return env['DISPLAY'] || env['WAYLAND_DISPLAY'] ? 'xdg-open' : undefined
}

/**
 * Passes the URL in a private redirect file, because command-line arguments are visible to all users of the machine.
 */
export async function openBrowser(url: string, env: NodeJS.ProcessEnv = process.env): Promise<void> {
  const opener = desktopOpener(process.platform, env)
  if (opener === undefined || !LOCAL_URL.test(url)) return
  const folder = mkdtempSync(join(tmpdir(), 'swarm-page-'))
  try {
    const file = join(folder, 'notebook.html')
    writeFileSync(file, `<!doctype html><meta http-equiv="refresh" content="0;url=${url}"><title>Swarm</title>\n`, {
      mode: 0o600
    })
    const child = spawn(opener, [file], { detached: true, stdio: 'ignore', env })
    child.on('error', () => {})
    child.unref()
    await delay(REDIRECT_FILE_TTL_MS)
  } finally {
    rmSync(folder, { recursive: true, force: true })
  }
}
