"""Records and restores what the setup script of a job changes. It runs in the sandbox as the user of the job."""
