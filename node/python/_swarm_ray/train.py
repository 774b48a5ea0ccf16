"""A callback for Ray Train's controller that speeds up the recovery after a loss."""

import logging

import ray
from ray.data._internal.cluster_autoscaler.default_autoscaling_coordinator import get_or_create_autoscaling_coordinator
from ray.train.v2._internal.callbacks import datasets
from ray.train.v2._internal.execution.callback import ControllerCallback
from ray.train.v2._internal.execution.controller.state import ReschedulingState, RestartingState
from ray.train.v2._internal.execution.scaling_policy.elastic import ElasticScalingPolicy

from _swarm_ray.nodes import is_reachable, wait_for_lost_nodes

_UPDATE_TIMEOUT_S = 5
# How often Ray Train asks for the available resources. With its own 1 s it would use those from before the loss.
_RESOURCES_INTERVAL_S = 0.1


class Recovery(ControllerCallback):
    """Lets training go on sooner after a member is lost. `RAY_TRAIN_CALLBACKS` names this class in elastic jobs."""

    def after_controller_start(self, train_run_context):
        """Avoids Ray's extra process for data sets if there are none. It would delay the workers' start by seconds."""
        ElasticScalingPolicy.GET_RESERVED_RESOURCES_INTERVAL_S = _RESOURCES_INTERVAL_S
        original = datasets.RayDatasetShardProvider

        def shard_provider(datasets, **rest):
            return original(datasets=datasets, **rest) if datasets else NoDataSets()

        datasets.RayDatasetShardProvider = shard_provider

    def after_controller_state_update(self, previous_state, current_state):
        """Updates Ray's list of available resources before Ray Train decides how many workers to start.

        Ray itself updates the list only every 20 s. With an old one, Ray Train would wait for the member that was just
        lost. Workers notice a loss before Ray does, so this first waits until Ray knows of it too.
        """
        if not isinstance(current_state, (RestartingState, ReschedulingState)):
            return
        try:
            if isinstance(current_state, RestartingState):
                wait_for_lost_nodes(ray.nodes, is_reachable)
            get_resources = get_or_create_autoscaling_coordinator().get_reserved_resources
            ray.get(get_resources.remote("swarm", recompute=True), timeout=_UPDATE_TIMEOUT_S)
        except Exception as error:
            # Raised, it would make the training fail. An old list only costs time.
            logging.getLogger(__name__).warning("Ray's list of available resources could not be updated: %r", error)


class NoDataSets:
    """Replaces Ray's provider of data set shards in a trainer without data sets."""

    def get_dataset_shard(self, dataset_info):
        """Raises the same error as Ray."""
        name = dataset_info.dataset_name
        raise KeyError(f"Dataset shard for '{name}' not found: the trainer was given no `datasets`.")

    def shutdown_data_executors(self):
        """Does nothing: there are no executors."""
