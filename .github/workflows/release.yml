# Publishes a release from a tag such as v1.0.0. docs/contributing/release.md has the steps before the tag.
name: release

on:
  push:
    tags: ["v*"]

permissions:
  contents: read

jobs:
  build:
    runs-on: ubuntu-24.04
    timeout-minutes: 120
    defaults:
      run:
        shell: bash -leo pipefail {0}
    steps:
      - uses: actions/checkout@v5
        with:
          persist-credentials: false
      - uses: actions/setup-go@v6
        with:
          go-version: "1.27"
          check-latest: true
      - uses: mamba-org/setup-micromamba@v2
        with:
          environment-file: deploy/release/environment.yaml
      - name: Check that the tag names the release of the source
        run: test "$GITHUB_REF_NAME" = "v$(make -s version)"
      - run: .ci/run
      - run: make release
      - name: Take the notes from the changelog
        run: awk '/^## /{n++; next} n==1' CHANGELOG.md >bin/release/notes.md
      - uses: actions/upload-artifact@v4
        with:
          name: release
          path: bin/release/*.*

  # Only this job can write, and it runs no code of the repository.
  publish:
    needs: build
    runs-on: ubuntu-24.04
    permissions:
      contents: write
    steps:
      - uses: actions/download-artifact@v5
        with:
          name: release
      - env:
          GH_TOKEN: ${{ github.token }}
          GH_REPO: ${{ github.repository }}
        run: |
          sha256sum --check checksums.txt
          gh release create "$GITHUB_REF_NAME" --verify-tag --notes-file=notes.md \
            --prerelease=${{ contains(github.ref_name, '-') }} checksums.txt spanlite*
