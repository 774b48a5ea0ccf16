"""Graceful shutdown of a program and the processes below it."""
