"""`--sync local`: each provider takes local steps, and exchanges sparse updates in the background.

From the bottom up: `connection`, `mesh` and `channel` move bytes; `weights` and `rounds` exchange updates; `training`
decides when; `collectives` serves the script's own calls; `hooks` attaches all of it to torch.
"""
