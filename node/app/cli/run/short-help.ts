/** The text of `swarm run -h`. It must fit an 80×24 terminal, including the shell prompts around it. */
export const SHORT_RUN_HELP = `Usage: swarm run [flags] -- PROGRAM [ARGS…]
       swarm run [flags] job.yaml

Runs a program on providers, and downloads the files that it writes:
  swarm run --gpus 24GB.. -- python train.py

  --gpus <GPUS>       GPUs per node: A100, A100:40GB:2, 24GB.. (at least 24 GB)
  --cpus <N>          CPU cores per node (default: 1)
  --memory <SIZE>     memory per node (default: 1GB)
  --nodes <N>         number of providers; 1..8 autoscales Ray (default: 1)
  -e, --env <K=V>     environment variable; K alone copies it from this shell
  --data <NAME=PATH>  dataset or model, read from $SWARM_DATA/NAME
  --with <PACKAGE>    package to install in addition to the project's
  --only <WHO>        who may see the job: mine, friends, attested or anyone
  --wait <TIME>       queue for this long if providers are busy
  --max-time <TIME>   stop the job after this time (default: 24h)
  --name <NAME>       job name
  --dry-run           show the plan without running anything
  -d, --detach        print the job ID and return without waiting
  -y, --yes           run without asking for confirmation

All flags and exit codes: swarm run --help
`
