import { join } from 'node:path'
import test from 'ava'
import { execa } from 'execa'

const PROGRAM = `import os, sys, tempfile
from unittest.mock import MagicMock
for name in 'torch safetensors.torch swarm tuning.adapter tuning.group'.split():
    sys.modules[name] = MagicMock()
import swarm, torch
from tuning import checkpoints
from tuning.stop import Stop
run = dict(total_steps=9, result={}, settings={})
saved = dict(done=1, tokens=1, metrics=[], run=run, adapter_config={}, parts=[('part', [0])])
torch.load.return_value = dict(weights={}, moments={}, epochs_kept={})
checkpoints._latest, checkpoints._put, checkpoints.whole_config = lambda: saved, MagicMock(), lambda *_: {}
saver = checkpoints.Checkpoints(MagicMock(size=1, rank=0), MagicMock(), MagicMock())
with tempfile.TemporaryDirectory() as root:
    os.environ['SWARM_OUTPUT'] = root + '/out'
    stop = Stop(lambda: print('saved at the stop'))
    for failing in MagicMock(), torch.save, swarm.storage.download:
        failing.side_effect = OSError('the disk is full')
        saver.save(checkpoints.Progress(), stop)
        print(*os.listdir(root), *sorted(os.listdir(root + '/out')))
    stop._save_once()`

test('a failed backup of the adapter keeps the previous one, leaves no files, and does not end the training', async (t) => {
  const { stdout } = await execa('python3', ['-B', '-c', PROGRAM], { cwd: join(import.meta.dirname, 'program') })
  t.is(stdout, `${'out adapter result.json resume\n'.repeat(3)}saved at the stop`)
})
