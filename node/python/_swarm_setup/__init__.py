"""Records and restores what a job's setup script or the build of its project changes. It runs in the sandbox as the user of the job."""
