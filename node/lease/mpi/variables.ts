/** Host files and variables with which `mpirun` starts its processes on all members of a job. */
import { TUNNEL_LINK } from '../../machine/privileged/names.ts'
import { SandboxPaths } from '../sandbox/spec.ts'

/** Where a member accepts the launch agent's connections, at its mesh address. */
export const MPI_LAUNCH_PORT = 20_082
/** Inside Ray's temporary directory, which is visible in images too and is not checkpointed. */
export const MPI_FOLDER = `${SandboxPaths.temp}/mpi`

export interface MpiLayout {
  /** The members' mesh addresses. The first one runs `mpirun`, and gets MPI's rank 0. */
  addresses: readonly string[]
  /** How many processes Open MPI starts on each member if the command has no `-n`. */
  slots: number
  hasGpus: boolean
  /** Whether the members have different numbers of GPUs, which no mapping of MPI's launchers follows. */
  isUnequal?: boolean
  /** The prefix of paths in the sandbox; see `rootOf`. */
  root: string
}

const REFUSING_AGENT = `#!/bin/sh
echo 'swarm: MPI needs the same number of GPUs on every provider. Replace --total-gpus with --nodes and --gpus' >&2
sleep 1; kill -9 $PPID
exit 255
`

/** The contents of `MPI_FOLDER`, by file name. */
export function mpiFiles({ addresses, slots, root, isUnequal }: MpiLayout): Record<string, string> {
  const agentArgs = `-I -S ${root}${SandboxPaths.swarm}/_swarm_attach/mpi_agent.py ${addresses[0]} ${MPI_LAUNCH_PORT} "$@"`
  return {
    'openmpi-hosts': addresses.map((address) => `${address} slots=${slots}\n`).join(''),
    // Hydra is MPICH's launcher. With slots, it would fill the first member before it uses the second.
    'hydra-hosts': addresses.map((address) => `${address}\n`).join(''),
    agent:
      isUnequal === true
        ? REFUSING_AGENT
        : `#!/bin/sh
for python in ${root}${SandboxPaths.runtime}/bin/python python3; do
  "$python" -I -S -c '' 2> /dev/null && exec "$python" ${agentArgs}
done
echo 'swarm: MPI on several providers needs python3. Install it in the image' >&2
sleep 1; kill -9 $PPID
exit 255
`
  }
}

/** Defaults only: the launcher's flags and the job's own variables take precedence. */
export function mpiVariables({ addresses, hasGpus, root }: MpiLayout): Record<string, string> {
  const agent = `${root}${MPI_FOLDER}/agent`
  const hostfile = `${root}${MPI_FOLDER}/openmpi-hosts`
  return {
    SWARM_MPI_HOSTS: addresses.join(','),
    // Without GPUs a sandbox has no CPU topology, and each process would print an error about that.
    ...(hasGpus ? {} : { HWLOC_COMPONENTS: '-linux' }),
    // MPICH
    HYDRA_HOST_FILE: `${root}${MPI_FOLDER}/hydra-hosts`,
    HYDRA_LAUNCHER: 'rsh',
    HYDRA_LAUNCHER_EXEC: agent,
    // Open MPI 5
    PRTE_MCA_prte_default_hostfile: hostfile,
    PRTE_MCA_plm_ssh_agent: agent,
    PRTE_MCA_plm_ssh_no_tree_spawn: '1',
    PRTE_MCA_prte_leave_session_attached: '1',
    PRTE_MCA_rmaps_default_mapping_policy: 'node:OVERSUBSCRIBE',
    PRTE_MCA_rmaps_default_ranking_policy: 'slot',
    PRTE_MCA_hwloc_default_binding_policy: 'none',
    PRTE_MCA_prte_if_include: TUNNEL_LINK,
    PRTE_MCA_plm: '^slurm',
    PRTE_MCA_ras: '^slurm',
    // Open MPI 4
    OMPI_MCA_orte_default_hostfile: hostfile,
    OMPI_MCA_plm_rsh_agent: agent,
    OMPI_MCA_plm_rsh_no_tree_spawn: '1',
    OMPI_MCA_orte_leave_session_attached: '1',
    // A job that runs a Slurm batch script gets Slurm's variables, but there is no Slurm, so disable Open MPI's Slurm
    // components.
    OMPI_MCA_plm: '^slurm',
    OMPI_MCA_ras: '^slurm',
    // Spreads the processes evenly, with consecutive ranks on each member.
    OMPI_MCA_rmaps_base_mapping_policy: 'node:OVERSUBSCRIBE',
    OMPI_MCA_rmaps_base_ranking_policy: 'slot',
    // Other jobs share the host's cores.
    OMPI_MCA_hwloc_base_binding_policy: 'none',
    // A job with internet access has a second interface, through which no member is reachable.
    OMPI_MCA_oob_tcp_if_include: TUNNEL_LINK,
    OMPI_MCA_btl_tcp_if_include: TUNNEL_LINK,
    UCX_NET_DEVICES: TUNNEL_LINK,
    FI_TCP_IFACE: TUNNEL_LINK,
    FI_SOCKETS_IFACE: TUNNEL_LINK
  }
}
