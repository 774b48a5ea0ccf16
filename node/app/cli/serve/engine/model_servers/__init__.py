"""Servers for models that do not chat. Each speaks OpenAI's API for its kind, with the model in `$SWARM_DATA/model`:

python -m model_servers.embeddings OWNER/MODEL [FLAG…]
"""
