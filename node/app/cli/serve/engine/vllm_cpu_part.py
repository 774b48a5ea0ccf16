"""vLLM's worker on CPUs, for a model whose layers are spread over several providers (`--worker-cls`)."""

from vllm.v1.worker.cpu_worker import CPUWorker


class Worker(CPUWorker):
    def determine_available_memory(self):
        # This makes the buffers for what the provider before this one has computed. Without compilation vLLM leaves it
        # out, and would fail at the first request.
        self.model_runner.profile_run()
        return super().determine_available_memory()
