/** The text of `swarm run --help`, with the flags that a first week needs. It must fit 80 columns and 60 lines. */
export const SHORT_RUN_HELP = `Usage: swarm run [flags] -- PROGRAM [ARGS…]
       swarm run [flags] FILE

Runs a program on providers, and downloads the files that it writes:
  swarm run --gpus 24GB.. -- python train.py
FILE is a job file, a pipeline, a Slurm script, or a SkyPilot or dstack task.

Machines and time:
  --gpus <GPUS>          GPUs per node: A100, A100:40GB:2, 24GB.. (24 or more)
  --cpus <N>             CPU cores per node (default: 1)
  --memory <SIZE>        memory per node (default: 1GB)
  --nodes <N>            number of providers; 1..8 autoscales Ray (default: 1)
  --only <WHO>           who may see the job: mine, friends, names or anyone
  --wait <TIME>          queue for this long if providers are busy
  --max-time <TIME>      stop the job after this time (default: 24h)
  --min-nodes <N>        continue or restart after a provider is lost

Packages, data and variables:
  --with <PACKAGE>       package to install in addition to the project's
  --image <IMAGE>        container image to run in
  --data <NAME=PATH>     dataset or model, read from $SWARM_DATA/NAME
  --include <PATH>       upload this although git ignores it
  -e, --env <K=V>        environment variable; K alone copies it from this shell
  --egress <WORD>        internet lets the program reach the internet

Running it:
  --name <NAME>          job name
  -o, --output <DIR>     keep the results in this directory
  --dry-run              show the plan without running anything
  -d, --detach           print the job ID and return without waiting
  -y, --yes              run without asking for confirmation
  --json                 print the result as JSON on stdout

All flags and exit codes: swarm run --help-all
`
