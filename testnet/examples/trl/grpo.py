"""Trains a LoRA adapter with GRPO to give short answers to prompts.jsonl."""

import argparse

import torch
from datasets import load_dataset
from peft import LoraConfig
from transformers import set_seed
from trl import GRPOConfig, GRPOTrainer

parser = argparse.ArgumentParser()
parser.add_argument("model")
parser.add_argument("--steps", type=int, default=20)
parser.add_argument("--learning-rate", type=float, default=2e-4)
args = parser.parse_args()


def brevity(completions: list[list[dict[str, str]]], **_: object) -> list[float]:
    """The reward is highest for an answer of 20 characters."""
    return [-abs(len(answer["content"]) - 20.0) for [answer] in completions]


set_seed(0)
trainer = GRPOTrainer(
    model=args.model,
    reward_funcs=brevity,
    train_dataset=load_dataset("json", data_files="prompts.jsonl", split="train"),
    peft_config=LoraConfig(r=16, lora_alpha=32, target_modules="all-linear", task_type="CAUSAL_LM"),
    args=GRPOConfig(
        output_dir="adapter",
        max_steps=args.steps,
        learning_rate=args.learning_rate,
        per_device_train_batch_size=16,
        num_generations=8,
        max_completion_length=40,
        bf16=torch.cuda.is_available(),
        logging_steps=5,
        save_strategy="no",
    ),
)
trainer.train()
trainer.save_model()
trainer.save_state()
