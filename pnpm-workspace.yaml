packages:
  - packages/*
  - e2e
  - examples/*

catalogMode: strict
verifyDepsBeforeRun: install
strictPeerDependencies: true
engineStrict: true
managePackageManagerVersions: false
publicHoistPattern:
  - "@biomejs/biome"
  - "@types/node"
  - esbuild
  - typescript
  - vitest
ignoredBuiltDependencies:
  - koffi
  - msgpackr-extract
  - esbuild

# Of fastify, for its own tests; newer ones need Node 22.
overrides:
  light-my-request: 6.6.0

catalog:
  "@biomejs/biome": 2.6.11
  "@dagrejs/dagre": 3.1.5
  "@exodus/bytes": 1.16.0
  "@observablehq/plot": 0.6.19
  "@rgrove/parse-xml": 4.2.3
  "@sveltejs/acorn-typescript": 1.0.13
  "@types/node": 20.19.43
  "@types/picomatch": 4.0.3
  "@types/tar-stream": 3.1.5
  "@types/ws": 8.18.2
  acorn: 8.19.2
  commander: 14.0.3
  csv-parse: 7.0.3
  d3-flame-graph: 5.0.0
  d3-selection: 3.0.1
  esbuild: 0.28.2
  execa: 9.6.1
  fast-check: 4.10.2
  fastify: 5.12.10
  fflate: 0.8.4
  get-tsconfig: 4.14.6
  graceful-fs: 4.2.12
  h5wasm: 0.10.3
  # Newer ones depend on a package that needs Node 22.
  knip: 6.55.0
  koffi: 3.3.6
  ml-matrix: 6.15.1
  msgpackr: 2.1.4
  picomatch: 4.0.7
  pino: 10.4.0
  piscina: 5.4.0
  playwright-core: 1.66.1
  preact: 11.3.0
  pure-rand: 8.4.2
  saxen: 11.2.0
  selfsigned: 5.5.0
  # Newer ones bring binaries for Bare, another runtime, into each installation.
  tar-stream: 3.1.7
  tinyglobby: 0.2.17
  tsx: 4.23.16
  typedoc: 0.28.20
  typescript: 7.1.2
  unbash: 6.0.6
  uplot: 1.6.32
  vitest: 4.1.12
  ws: 8.23.4
  yaml: 2.9.1
