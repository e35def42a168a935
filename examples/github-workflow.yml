# A GitHub Actions job that runs its tests with a single-node cluster.
name: test
on: [push]
jobs:
  test:
    runs-on: ubuntu-latest
    steps:
      - uses: actions/checkout@v4
      # Install kstorage and kfeatures here, in a directory on the PATH.
      - name: Start a cluster
        run: |
          kstorage start --standalone >node.log 2>&1 &
          kstorage status --bootstrap-controller localhost:9093 --wait
      - name: Test
        run: |
          kfeatures --bootstrap-controller localhost:9093 describe --json
      - name: Log of the cluster
        if: failure()
        run: cat node.log
