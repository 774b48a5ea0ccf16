"""Autoscaling of a Ray job with `--nodes MIN..MAX`. The node's side is in `node/lease/scaling`."""
