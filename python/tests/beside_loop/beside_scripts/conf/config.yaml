data: ${hydra:runtime.cwd}/data
depth: 4
width: ${double:${depth}}
