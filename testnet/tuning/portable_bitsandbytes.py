"""Imports bitsandbytes for the CUDA mock, which runs no CUDA kernels. Its kernels in plain torch take their place."""

from unittest.mock import patch

# The mock has no Inductor, and each call would try to compile again.
with patch("torch.cuda.is_available", return_value=False), patch("torch.compile", lambda function, **_: function):
    import bitsandbytes  # noqa: F401
