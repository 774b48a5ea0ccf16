"""What programs outside of jobs use of `swarm`: it talks to the node of this machine over its local HTTP API."""
