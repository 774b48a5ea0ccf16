"""Programs for a Ray cluster. The argument names the function."""

import json
import os
import sys
import tempfile
from pathlib import Path
from typing import Any

import ray
from trial_steps import COUNT, forward_release, is_released_in_storage, missing_parts, pace, report, save


def tasks() -> None:
    @ray.remote(scheduling_strategy="SPREAD")  # type: ignore[untyped-decorator]
    def write(number: int) -> None:
        save(Path(f"out/{number}.txt"), number)

    for number in missing_parts():
        hurries = pace(number == COUNT - 1)
        ray.get(write.remote(number))
        if not hurries:
            report("done", number + 1)


def data() -> None:
    def slowly(batch: Any) -> Any:
        number = int(batch["id"][0])
        if not pace(number == COUNT - 1, is_released_in_storage):
            report("done", number + 1)
        return batch

    forward_release()
    rows = ray.data.range(COUNT, override_num_blocks=COUNT).map_batches(slowly, batch_size=None)
    rows.write_json(os.environ["SWARM_OUTPUT"] + "/table", mode="overwrite")


def search() -> None:
    from ray import tune

    def read(checkpoint: Any) -> list[int]:
        if checkpoint is None:
            return []
        with checkpoint.as_directory() as folder:
            return json.loads(Path(folder, "ids.json").read_text())

    def objective(config: dict[str, int]) -> None:
        ids = read(tune.get_checkpoint())
        reports = config["first"] == 0
        if reports:
            report("from", len(ids))
        hurries = False
        for number in range(config["first"] + 2 * len(ids), COUNT, 2):
            is_last = number >= COUNT - 2
            hurries = hurries or pace(is_last, is_released_in_storage)
            ids.append(number)
            if hurries and not is_last:
                continue
            with tempfile.TemporaryDirectory() as folder:
                Path(folder, "ids.json").write_text(json.dumps(ids))
                tune.report({"rows": len(ids)}, checkpoint=tune.Checkpoint.from_directory(folder))
            if reports:
                report("done", len(ids))

    # Tune would otherwise record its trials' checkpoints only every ten seconds or more.
    os.environ["TUNE_GLOBAL_CHECKPOINT_S"] = "1"
    forward_release()
    path = os.path.expanduser("~/ray_results/search")
    if tune.Tuner.can_restore(path):
        tuner = tune.Tuner.restore(path, objective, resume_errored=True)
    else:
        settings = tune.RunConfig(name="search", verbose=0, failure_config=tune.FailureConfig(max_failures=3))
        tuner = tune.Tuner(objective, param_space={"first": tune.grid_search([0, 1])}, run_config=settings)
    results = tuner.fit()
    if results.errors:
        raise results.errors[0]
    Path("results.csv").write_text("".join(f"{number}\n" for result in results for number in read(result.checkpoint)))


ray.init()
globals()[sys.argv[1]]()
