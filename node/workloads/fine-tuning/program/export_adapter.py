"""Exports the adapter of a finished fine-tuning, which is the dataset `resume`. See `tuning/export.py`."""

import shutil
from pathlib import Path

from tuning.export import Export
from tuning.group import Group
from tuning.output import Output

import swarm


def main() -> None:
    output = Output()
    draft = output.draft("finished")
    (draft / "adapter").mkdir()
    dataset = Path(swarm.data.wait_all("resume"))
    source = next(dataset.rglob("adapter"), dataset)  # With --on, it is the whole result.
    for name in ("adapter_config.json", "adapter_model.safetensors"):
        shutil.copyfile(source / name, draft / "adapter" / name)
    Export(Group()).write(draft)
    output.publish(draft)


if __name__ == "__main__":
    main()
