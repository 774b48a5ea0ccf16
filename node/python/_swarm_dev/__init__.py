"""The side of `swarm dev` that runs in the job. It also runs in images, which may have Python 3.8."""
