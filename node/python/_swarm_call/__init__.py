"""What is uploaded with a function that `swarm` runs in a job, so that any version of Swarm will do there.

In a job, the provider's `swarm` imports this package from the upload, so the two can be of different releases. That of 0.3.0 needs
`cloudpickle`, `pickling.itself`, `pickling.is_by_value`, and `RAISED` and `RESULT` of `__main__`. Older uploads
lack the constants below, so `swarm` must not read them when it is imported.
"""

LARGE = "call.pickle"
RESULT = "result.pickle"
# Stands in the log before the traceback, which the caller gets with the exception.
RAISED = "the function raised an exception:\n"
