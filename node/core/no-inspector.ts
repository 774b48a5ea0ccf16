/**
 * By default, SIGUSR1 makes Node.js open its inspector on a TCP port, where any local user can run code in the process
 * and read its keys. Entry points import this module first. Where Swarm launches Node.js itself, `--disable-sigusr1`
 * covers the time before this import.
 */
process.on('SIGUSR1', () => {})
