"""Turns a conversation in OpenAI's format into the text of a model's chat template, and finds the part to learn."""
