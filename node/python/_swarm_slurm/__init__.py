"""Runs a Slurm batch script on the members of a job: see docs/guides/task-files.md."""
