"""A language model, whose settings for generation hold a hash that differs between processes."""

import torch
import transformers

torch.manual_seed(0)
config = transformers.GPT2Config(n_layer=1, n_head=1, n_embd=4, vocab_size=9, eos_token_id=None)
model = transformers.GPT2LMHeadModel(config).eval()
settings = model.generation_config


def work(token):
    is_as_loaded = settings._original_object_hash == hash(settings)
    return model.generate(torch.tensor([[token]])), is_as_loaded


inputs = [1, 2]
# %% use
print(work(3))
# %% change
settings.max_new_tokens = 2
