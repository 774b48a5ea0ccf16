"""Backs up a job's files as they all were at one moment, and restores them in its next attempt.

`saver.py` has the steps of a backup, and `index.py` its format. `node/lease/work/parts/saving.ts` is the node's side.
"""
