# Runs the sweeps: what .ci/run tests, with more seeds, releases, levels, set-ups and load. The random tests get new
# seeds each night, and a failure prints how to replay it. It also runs the real parts that .ci/run leaves out.
name: nightly
on:
  schedule:
    - cron: "0 2 * * *"
  workflow_dispatch:
permissions:
  contents: read
jobs:
  nightly:
    name: ${{ matrix.name }}
    runs-on: ubuntu-24.04
    timeout-minutes: 330
    strategy:
      fail-fast: false
      matrix:
        include:
          - name: simulation
            run: |
              go test -timeout 0 ./internal/testing/sim -run '^TestSim$' -first="$SEED" -duration=1h
              go test -timeout 1h ./internal/kraft/raft -run '^TestRandom$' -seed="$SEED" -seeds=2000
              go test -timeout 1h ./internal/tools/rendezvous -run '^TestSimulation$' \
                -seed="$SEED" -seeds=100000
          - name: guards
            run: go test -timeout 3h ./internal/testing/guards -run '^TestSearch$' -seed="$SEED" -cases=200000
          - name: outages
            run: go test -timeout 3h ./internal/tools/election -run '^TestOutagesOf' -seed="$SEED" -outages=500000
          - name: property tests
            run: |
              sudo apt-get update && sudo apt-get install -y zsh
              packages=$(git grep -l pgregory.net/rapid -- '*_test.go' | sed -E 's,(.*)/.*,./\1,' | sort -u | xargs)
              make test-all RAPID_SEED="$SEED" PKG="$packages"
          - name: pairs of failures
            run: go test -timeout 3h ./internal/kraft/controller -run '^TestPairsOfFailures$' -pair-stride=1
          - name: bootstrap with kills
            run: go test -tags "$TAGS" -timeout 1h ./cmd/kstorage -run '^TestAutoSurvivesKills$' -auto-rounds=200
          - name: upgrades of new quorums
            run: go test -timeout 1h ./cmd/kfeatures -run '^TestUpgradeOfNewQuorum$' -new-quorums=100
          - name: fuzz
            run: make fuzz FUZZTIME=2m
          - name: processes with the race detector
            run: |
              scripts='TestScript/(status|backup|downgrade|start_(auto$|log|metrics|request_log|three))'
              go test -race -p 3 -parallel 4 -tags urfave_cli_no_docs \
                -run "TestTwo|TestOtherRun|TestChaos/3|TestBackup|TestBlocked|$scripts" \
                ./format ./internal/testing/chaos ./cmd/...
          - name: benchmarks at full size
            run: go test -tags urfave_cli_no_docs -run '^$' -bench . -benchtime 1x ./...
          - name: vet for macOS
            run: GOOS=darwin go vet -tags urfave_cli_no_docs ./...
          - name: arm64
            run: |
              sudo apt-get update && sudo apt-get install -y qemu-user-static
              make arm64
          - name: chaos
            run: make chaos
          - name: e2e
            run: make e2e
          - name: interop sweeps
            run: |
              sudo apt-get update
              sudo DEBIAN_FRONTEND=noninteractive apt-get install -y krb5-kdc krb5-admin-server krb5-user
              export INTEROP_ALL=1
              sweeps="^($(cut -d ' ' -f 1 interop/sweep/tests.txt | paste -s -d '|'))\$"
              git config --global --add safe.directory "$GITHUB_WORKSPACE"
              sudo --preserve-env env PATH="$PATH" HOME="$HOME" \
                go run ./interop/runtests -tags "$TAGS" -timeout 5h -parallel 3 -run "$sweeps" \
                -skip '^TestAddressSearch$' ./interop
          - name: search of addresses # alone, because it counts each warning, and JVMs would make its nodes slow
            run: |
              git config --global --add safe.directory "$GITHUB_WORKSPACE"
              sudo --preserve-env env PATH="$PATH" HOME="$HOME" INTEROP_ALL=1 \
                go run ./interop/runtests -tags "$TAGS" -timeout 1h -run '^TestAddressSearch$' ./interop
          - name: examples # all of them, because the runner has a newer engine of Docker than Debian 12
            run: |
              git config --global --add safe.directory "$GITHUB_WORKSPACE"
              sudo --preserve-env env PATH="$PATH" HOME="$HOME" INTEROP_ALL=1 \
                go run ./interop/runtests -tags "$TAGS" -timeout 2h ./interop/examples
          - name: drills # 84 seeds have each shape with each accident
            run: |
              git config --global --add safe.directory "$GITHUB_WORKSPACE"
              sudo --preserve-env env PATH="$PATH" HOME="$HOME" INTEROP_ALL=1 \
                go run ./interop/runtests -tags "$TAGS" -timeout 5h -parallel 3 ./interop/drill -seed="$SEED" -seeds=84
          - name: secured quorums
            run: INTEROP_ALL=1 go test -timeout 1h ./internal/server/node -run '^TestSecuredQuorums$'
          - name: syntax of the examples and workflows
            run: |
              conda create -y -p "$RUNNER_TEMP/parts" --override-channels -c conda-forge docker-compose actionlint
              PATH=$RUNNER_TEMP/parts/bin:$PATH make syntax
          - name: Kafka's own tests
            run: make kafka-tests
          - name: kubernetes
            run: |
              conda create -y -p "$RUNNER_TEMP/parts" --override-channels -c conda-forge \
                kubernetes-server=1.34 kubernetes-client=1.34 etcd
              PATH=$RUNNER_TEMP/parts/bin:$PATH make kubernetes
          - name: keycloak
            run: |
              mvn -B -q dependency:copy -Dartifact=org.keycloak:keycloak-quarkus-dist:26.7.3:tar.gz \
                -DoutputDirectory="$RUNNER_TEMP"
              tar -x -f "$RUNNER_TEMP/keycloak-quarkus-dist-26.7.3.tar.gz" -C "$RUNNER_TEMP"
              PATH=$RUNNER_TEMP/keycloak-26.7.3/bin:$PATH make keycloak
          - name: age
            run: make age
          - name: interop with new seeds
            run: |
              go test -tags "$TAGS" -timeout 2h ./interop -run '^TestSameAsKafka$' -seed="$SEED" -trials=3000
              go test -tags "$TAGS" -timeout 2h ./interop/kafkacontroller -seed="$SEED" -clusters=5
          - name: light brokers # alone, because it needs an idle machine
            run: go test -tags "$TAGS" -timeout 1h ./interop -run '^TestFailoverWithMutualTLS$' -light-brokers=1000
          - name: slow and mixed links # against release 0.29.0 of testdata/released
            run: |
              git fetch --depth 1 origin 26b32b3489f792d6e7597b088ef3c31b43274833
              git worktree add "$RUNNER_TEMP/baseline" FETCH_HEAD
              make -C "$RUNNER_TEMP/baseline" build
              go run -tags urfave_cli_no_docs,bench ./bench -baseline "$RUNNER_TEMP/baseline/bin/kstorage" links
    env:
      TAGS: urfave_cli_no_docs,interop
      GOFLAGS: -count=1
    steps:
      - uses: actions/checkout@3d3c42e5aac5ba805825da76410c181273ba90b1 # v7.0.1
      - uses: actions/setup-go@b7ad1dad31e06c5925ef5d2fc7ad053ef454303e # v7.0.0
        with:
          go-version-file: .ci/.go-version
          check-latest: true
      - name: Let the tests of a full disk mount it in a user namespace
        run: sudo sysctl -w kernel.apparmor_restrict_unprivileged_userns=0
      - name: Choose the seeds
        run: echo "SEED=$((GITHUB_RUN_NUMBER * 1000000))" | tee -a "$GITHUB_ENV"
      - run: ${{ matrix.run }}
      - name: Show the failing inputs that the fuzzer has saved
        if: failure()
        run: git add --intent-to-add . && git diff
