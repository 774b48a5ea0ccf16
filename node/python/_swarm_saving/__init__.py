"""Saves what a program writes while its job runs, so that a later attempt of the job finds it again.

`main.py` runs beside the program, on every member of a job that may start again (`--min-nodes`).
"""
