"""Detects a deadlock in a worker process of vLLM, each of which imports this module (`--worker-extension-cls`)."""

from _swarm_watchdog import watch_thread


class Extension:
    """vLLM requires a class."""


def may_wait(stack: list[str]) -> bool:
    """Only in the model's own layers, during a request, is a worker known to wait for nobody."""
    has_request = any(call.endswith(".execute_model") for call in stack)
    is_in_layers = any(call.startswith("vllm.model_executor.") for call in stack)
    # Workers of one provider take a file lock to compile a kernel.
    needs_others = any(".distributed." in call or ".wait_for_" in call or call.startswith("filelock.") for call in stack)
    return needs_others or not (has_request and is_in_layers)


watch_thread(may_wait)
