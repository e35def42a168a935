# Runs the stages of .ci/run side by side after each change. The release workflow calls this one too.
name: test
on:
  push:
    branches: ["**"]
  pull_request:
  workflow_call:
permissions:
  contents: read
jobs:
  test:
    name: ${{ matrix.stage }}
    runs-on: ubuntu-24.04
    timeout-minutes: 60
    strategy:
      fail-fast: false
      matrix:
        stage: [lint, tests, new-user, race, simulation, benchmarks, interop, kafka-tests, samba]
    container: # The runner's user is not root. The tests of the examples need root, and must create namespaces.
      image: buildpack-deps:bookworm
      options: --init --privileged --cgroupns=host # the tests start engines of Docker, which create cgroups
      volumes: # Debian 12 has no Compose 2
        - /usr/libexec/docker/cli-plugins:/usr/libexec/docker/cli-plugins:ro
    steps:
      - uses: actions/checkout@3d3c42e5aac5ba805825da76410c181273ba90b1 # v7.0.1
      # The stages compile with different flags, and only the first job to end saves a cache. So each needs its own key,
      # which is a hash of files in the workspace. In .git, the stage's file is no change of the source.
      - run: echo ${{ matrix.stage }} > .git/stage
      - uses: actions/setup-go@b7ad1dad31e06c5925ef5d2fc7ad053ef454303e # v7.0.0
        with:
          go-version-file: .ci/.go-version
          check-latest: true
          cache: ${{ github.ref_type != 'tag' }} # a release trusts no cache
          cache-dependency-path: |
            **/go.sum
            .git/stage
      - run: git config --global --add safe.directory "$GITHUB_WORKSPACE"
      - name: Fill the build cache, to which this stage adds nothing
        if: matrix.stage == 'new-user'
        run: CGO_ENABLED=0 go list -trimpath -tags urfave_cli_no_docs -export -test ./... > /dev/null
      - run: .ci/run ${{ matrix.stage }}
