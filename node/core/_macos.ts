/**
 * Makes Swarm take its macOS branches on Linux. Give a process `MACOS_ENV`, and it and its Node.js children see the
 * platform `darwin`, and neither /proc nor /sys. System calls and programs remain those of Linux.
 */
export const MACOS_ENV = { NODE_OPTIONS: `--import=${new URL('_macos-preload.mjs', import.meta.url).href}` }
