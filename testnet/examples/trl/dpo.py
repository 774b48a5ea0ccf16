"""Trains a LoRA adapter with DPO to prefer the chosen answers of preferences.jsonl."""

import argparse

import torch
from datasets import load_dataset
from peft import LoraConfig
from transformers import set_seed
from trl import DPOConfig, DPOTrainer

parser = argparse.ArgumentParser()
parser.add_argument("model")
parser.add_argument("--steps", type=int, default=20)
parser.add_argument("--learning-rate", type=float, default=2e-4)
parser.add_argument("--batch-size", type=int, default=2, help="pairs per process")
args = parser.parse_args()

set_seed(0)
trainer = DPOTrainer(
    model=args.model,
    train_dataset=load_dataset("json", data_files="preferences.jsonl", split="train"),
    peft_config=LoraConfig(r=16, lora_alpha=32, target_modules="all-linear", task_type="CAUSAL_LM"),
    args=DPOConfig(
        output_dir="adapter",
        max_steps=args.steps,
        learning_rate=args.learning_rate,
        per_device_train_batch_size=args.batch_size,
        bf16=torch.cuda.is_available(),
        logging_steps=5,
        save_strategy="no",
    ),
)
trainer.train()
trainer.save_model()
trainer.save_state()
