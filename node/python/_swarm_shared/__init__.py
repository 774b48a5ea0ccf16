"""The file system through which the members of a job see one directory. `docs/decisions/data.md` has its design.

Every member has all names on its own disk (`replica`), and changes them in the order that the lead sets (`sequencer`).
The content of a file stays with the member that wrote it (`holder`). Programs reach both through FUSE (`mount`).
"""
