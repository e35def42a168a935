# A GitHub Actions job with Kafka at localhost:9092. It needs two more files at the top of your repository:
# compose.yaml, and the archive of the image kstorage, which make dist builds. See docs/install.md.
name: test
on: [push]
jobs:
  test:
    runs-on: ubuntu-latest
    steps:
      - uses: actions/checkout@v4
      - run: docker load -i kstorage-*-linux-amd64-image.tar
      - run: docker compose up --wait
      - name: Your tests
        run: |
          client() { docker compose exec -T broker "$@" --bootstrap-server localhost:9092 --topic test; }
          echo hello | client /opt/kafka/bin/kafka-console-producer.sh
          client /opt/kafka/bin/kafka-console-consumer.sh --from-beginning --max-messages 1
      - if: failure()
        run: docker compose logs
      - if: always() # the next job on this runner gets a new cluster
        run: docker compose down --volumes
