"""What Swarm does with the files of a job, inside its sandbox. Programs use the package `swarm` instead."""
