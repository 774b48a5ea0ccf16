"""`--shared`: runs sftp-server on the lead, and sshfs on the other members."""
