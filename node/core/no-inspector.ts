/**
 * By default SIGUSR1 makes Node open its inspector on a TCP port, where every local user can run code in the process and read
 * its keys. Main files import this first. The flag `--disable-sigusr1` covers the moment before, where Swarm starts Node itself.
 */
process.on('SIGUSR1', () => {})
