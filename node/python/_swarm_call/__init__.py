"""What is uploaded with a function that `swarm` runs in a job, so that both sides pickle alike.

In a job, the provider's `swarm` imports this package from the upload. A stored upload may lack the constants below, so `swarm`
must not read them when it is imported.
"""

LARGE = "call.pickle"
RESULT = "result.pickle"
# Stands in the log before the traceback, which the caller gets with the exception.
RAISED = "the function raised an exception:\n"
