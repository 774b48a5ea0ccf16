"""Starts vLLM on one of several providers, each of which has a part of the model's layers.

    python vllm_nodes.py vllm serve MODEL [FLAG…]
"""

import os
import subprocess
import sys

import _swarm_watchdog as watchdog

rank, nodes = os.environ["SWARM_NODE_RANK"], os.environ["SWARM_NUM_NODES"]
place = ["--nnodes", nodes, "--node-rank", rank, "--pipeline-parallel-size", nodes]
place += ["--master-addr", os.environ["MASTER_ADDR"], "--master-port", os.environ["MASTER_PORT"]]
# Otherwise vLLM looks for the address with which this machine reaches the internet.
os.environ.setdefault("VLLM_HOST_IP", os.environ["SWARM_NODE_IPS"].split(",")[int(rank)])

watchdog.watch_program()
place += ["--worker-extension-cls", "vllm_watchdog.Extension"]
# The command `vllm` does not import from the working directory.
os.environ["PYTHONPATH"] = os.pathsep.join(filter(None, [os.environ.get("PYTHONPATH"), sys.path[0]]))

command = sys.argv[1:]
model = command.index("serve") + 2
# The user's own flags come later, and so count.
command[model:model] = place
if rank == "0":
    os.execvp(command[0], command)
# The others only compute. If one of them ends, vLLM reports no failure, and requests would wait for it in vain.
sys.exit(subprocess.call([*command, "--headless"]) or "this vLLM worker has exited")
