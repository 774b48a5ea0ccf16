"""The fused cells that LSTM and GRU call on CUDA. They have no CPU kernel."""

from typing import Any

import torch


def _biased(gates: Any, bias: Any) -> Any:
    return gates if bias is None else gates + bias


def _lstm_cell(inputs: Any, hidden: Any, cell: Any, input_bias: Any = None, hidden_bias: Any = None) -> Any:
    admit, forget, candidate, output = (_biased(inputs, input_bias) + _biased(hidden, hidden_bias)).chunk(4, 1)
    cell = forget.sigmoid() * cell + admit.sigmoid() * candidate.tanh()
    return output.sigmoid() * cell.tanh(), cell, cell.new_empty(0)


def _gru_cell(inputs: Any, hidden: Any, state: Any, input_bias: Any = None, hidden_bias: Any = None) -> Any:
    x, h = _biased(inputs, input_bias).chunk(3, 1), _biased(hidden, hidden_bias).chunk(3, 1)
    reset, update = (x[0] + h[0]).sigmoid(), (x[1] + h[1]).sigmoid()
    return (1 - update) * (x[2] + reset * h[2]).tanh() + update * state, state.new_empty(0)


_library = torch.library.Library("aten", "IMPL")
# With the autograd key, the gradients follow from the operators above.
for _key in ("AutogradCUDA", "CUDA"):
    _library.impl("_thnn_fused_lstm_cell", _lstm_cell, _key)
    _library.impl("_thnn_fused_gru_cell", _gru_cell, _key)
