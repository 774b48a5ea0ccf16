"""Prints a rank's result for the test, with what computed it."""

import json
import sys

import torch


def report(**values: object) -> None:
    device = {"device": torch.cuda.get_device_name(), "isMock": "mock_cuda" in sys.modules}
    sys.stdout.write(f"result {json.dumps({**device, **values})}\n")
