"""Forwards the scalars that a program logs with other libraries (docs/metrics.md).

Every Python of a job imports this file at its start, including an old one, so the rest is imported only when needed.
"""

# The function of `hooks` for each module.
HOOKS = {
    "tensorboard.summary.writer.event_file_writer": "event_writer",
    "tensorboardX.event_file_writer": "event_writer",
    "tensorflow.python.ops.summary_ops_v2": "tensorflow",
    "transformers.trainer_callback": "trainer",
    "transformers.integrations.integration_utils": "trainer_tensorboard",
    "lightning.fabric.loggers.logger": "lightning",
    "lightning_fabric.loggers.logger": "lightning",
}


def install(module: object) -> None:
    try:
        from . import hooks

        getattr(hooks, HOOKS[vars(module)["__name__"]])(module)
    except Exception:
        # This library or Python is too old, or the job has its own module of that name.
        pass
