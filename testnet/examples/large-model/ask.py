"""Asks the service `pirate` who it is. Export the variables that `swarm serve` printed first."""

import json
import os
import urllib.request

messages = [{"role": "user", "content": "Who are you?"}]
request = urllib.request.Request(
    os.environ["OPENAI_BASE_URL"] + "/chat/completions",
    json.dumps({"model": "pirate", "messages": messages, "temperature": 0, "max_tokens": 20}).encode(),
    {"authorization": "Bearer " + os.environ["OPENAI_API_KEY"], "content-type": "application/json"},
)
with urllib.request.urlopen(request, timeout=300) as response:
    print(json.load(response)["choices"][0]["message"]["content"])
