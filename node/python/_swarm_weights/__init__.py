"""Reads a model's weights by range, so that a member of a split job downloads only its layers. Standard library only."""

from .tensors import Tensor, tensors
from .weights import Weights, WeightsError

__all__ = ["Tensor", "Weights", "WeightsError", "tensors"]
