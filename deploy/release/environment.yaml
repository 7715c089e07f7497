# The programs that "make release" needs besides Go: micromamba create -f deploy/release/environment.yaml
name: spanlite-release
channels: [conda-forge]
dependencies:
  - goreleaser=2.11
  - kubernetes-helm=4
  - syft=1
  - zig=0.15
