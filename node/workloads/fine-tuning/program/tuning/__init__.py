"""The parts of `finetune.py`."""

import logging

# At its import, bitsandbytes warns that it cannot download a kernel for inference on CPUs, which training does not use.
logging.getLogger("bitsandbytes.backends.cpu.ops").setLevel(logging.ERROR)
