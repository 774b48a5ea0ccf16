"""What Swarm has Ray import by itself, in every job.

It is not part of the package `swarm`, because a job may have a module of its own with that name. Ray would import that
one, and end.
"""
