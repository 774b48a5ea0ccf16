"""Merges the adapter of `swarm serve --adapter` into the model, and starts vLLM with the result.

    python vllm_merged.py vllm serve MODEL [FLAG…]
"""

import os
import shutil
import sys
from pathlib import Path

from lora_merge import Folder, MergeError, copy_model, merge, model_files, read_adapter, require_space
from vllm_split import LAYER, layers_of


def merged(model: Path) -> Path:
    adapter, config = read_adapter(Path(os.environ["SWARM_DATA"], "adapter"))
    if partition := os.environ.get("SWARM_SPLIT_LAYERS"):
        own = layers_of(partition)
        # `vllm_split.py` has written a copy with only this stage's layers.
        of_stage = {name: each for name, each in adapter.items() if not (layer := LAYER.search(name)) or int(layer[1]) in own}
        merge(model, of_stage, config)
        return model
    # The home directory is on disk, and is not part of the result.
    target = Path.home() / "merged"
    shutil.rmtree(target, ignore_errors=True)
    source = Folder(model)
    require_space(Path.home(), sum(model_files(source).values()))
    copy_model(source, target)
    merge(target, adapter, config)
    return target


def main() -> None:
    command = sys.argv[1:]
    at = command.index("serve") + 1
    print("merging the adapter into the model", flush=True)
    try:
        command[at] = str(merged(Path(command[at])))
    except MergeError as error:
        sys.exit(f"cannot merge the adapter: {error}")
    os.execvp(command[0], command)


if __name__ == "__main__":
    main()
