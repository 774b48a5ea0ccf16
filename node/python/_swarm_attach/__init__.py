"""Lets the job's requester into a running job: `shell.py` serves `swarm job exec`, and `ssh.py` serves OpenSSH."""
