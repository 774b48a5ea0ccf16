"""Lightning: goes on with `ckpt_path="last"`."""
import lightning as L
from lightning.pytorch.callbacks import ModelCheckpoint
from lightning.pytorch.demos.boring_classes import BoringModel


def fit(epochs):
    trainer = L.Trainer(
        max_epochs=epochs,
        limit_train_batches=8,
        limit_val_batches=1,
        callbacks=[ModelCheckpoint(dirpath="checkpoints", save_last=True)],
    )
    trainer.fit(BoringModel(), ckpt_path="last")
    print(f"{trainer.world_size} processes")
    return trainer.global_step


fit(1)
assert fit(3) == 24
