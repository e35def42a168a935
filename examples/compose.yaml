# Three kstorage controllers and a Kafka broker: docker compose up --wait
# Clients use localhost:9092 on the host, and broker:19092 in other services. See docs/docker.md.
name: kafka

x-node-settings: &node-settings
  KAFKA_CONTROLLER_QUORUM_BOOTSTRAP_SERVERS: controller-1:9093,controller-2:9093,controller-3:9093
  KAFKA_CONTROLLER_LISTENER_NAMES: CONTROLLER
  # Do not use /var/lib/kafka/data: Kafka's image mounts an anonymous volume there, which would hide the data.
  KAFKA_LOG_DIRS: /var/lib/kafka/log
  # Kafka's image has an archive of classes, with which the JVM starts faster.
  KAFKA_JVM_PERFORMANCE_OPTS: -XX:SharedArchiveFile=/opt/kafka/kafka.jsa

x-controller-settings: &controller-settings
  <<: *node-settings
  KAFKA_PROCESS_ROLES: controller
  KAFKA_LISTENERS: CONTROLLER://:9093
  KAFKA_CONTROLLER_QUORUM_AUTO_JOIN_ENABLE: "true" # a controller with a new volume becomes a voter again
  KSTORAGE_BOOTSTRAP_CONTROLLER: controller-1:9093,controller-2:9093,controller-3:9093 # for docker compose exec

x-controller: &controller
  image: kstorage
  command: [start, --auto, --config-from-env]
  restart: unless-stopped
  healthcheck: # it does not use status, which would fail while another controller is down
    # The check uses the node's SASL and TLS settings. With TLS, the certificate must also name localhost.
    test: [CMD, kstorage, quorum, --config-from-env, --bootstrap-controller, "localhost:9093", --timeout, 5s,
           describe, --status]
    interval: 5s
    start_period: 1m

# Each Kafka node needs two services. The first formats the volume and writes server.properties to it. It also copies
# kstorage to a second volume, because Kafka's image lacks that program.
x-format: &format
  image: kstorage
  command: [format, --auto, --kafka-version, 4.4.0, --timeout, 5m, --config-from-env,
            --write-config, /var/lib/kafka/server.properties, --write-program, /data/kstorage]

# The second service starts Kafka from that server.properties. After a crash or a reboot, Docker restarts only this
# service, so it runs format --auto again. The trap lets Docker stop the container while that check waits.
x-kafka: &kafka
  image: apache/kafka:4.4.0
  command:
    - bash
    - -c
    - |
      trap 'exit 1' TERM
      kstorage format --auto /var/lib/kafka/server.properties &
      wait $$! && exec /opt/kafka/bin/kafka-server-start.sh /var/lib/kafka/server.properties
  restart: unless-stopped
  stop_grace_period: 2m

services:
  controller-1:
    <<: *controller
    environment:
      <<: *controller-settings
      KAFKA_NODE_ID: 1
      KAFKA_ADVERTISED_LISTENERS: CONTROLLER://controller-1:9093
    volumes: [controller-1:/var/lib/kafka]
  controller-2:
    <<: *controller
    environment:
      <<: *controller-settings
      KAFKA_NODE_ID: 2
      KAFKA_ADVERTISED_LISTENERS: CONTROLLER://controller-2:9093
    volumes: [controller-2:/var/lib/kafka]
  controller-3:
    <<: *controller
    environment:
      <<: *controller-settings
      KAFKA_NODE_ID: 3
      KAFKA_ADVERTISED_LISTENERS: CONTROLLER://controller-3:9093
    volumes: [controller-3:/var/lib/kafka]

  # For Kafka's own controllers, replace each service above with these two, and N with the controller's number.
  # Also add controller-N-program to the volumes at the end of this file.
  #
  # controller-N-format:
  #   <<: *format
  #   environment: &controller-N
  #     <<: *controller-settings
  #     KAFKA_NODE_ID: N
  #     KAFKA_ADVERTISED_LISTENERS: CONTROLLER://controller-N:9093
  #   networks: {default: {aliases: [controller-N]}} # empty controllers meet at their advertised addresses
  #   volumes: [controller-N:/var/lib/kafka, controller-N-program:/data]
  # controller-N:
  #   <<: *kafka
  #   depends_on: {controller-N-format: {condition: service_completed_successfully}}
  #   environment: *controller-N
  #   volumes: [controller-N:/var/lib/kafka, "controller-N-program:/usr/local/bin:ro,nocopy"]

  broker-format:
    <<: *format
    depends_on:
      controller-1: {condition: service_started}
      controller-2: {condition: service_started}
      controller-3: {condition: service_started}
    environment: &broker
      <<: *node-settings
      KAFKA_PROCESS_ROLES: broker
      KAFKA_NODE_ID: 100
      KAFKA_LISTENERS: PLAINTEXT://:19092,HOST://:9092
      KAFKA_ADVERTISED_LISTENERS: PLAINTEXT://broker:19092,HOST://localhost:9092
      KAFKA_LISTENER_SECURITY_PROTOCOL_MAP: CONTROLLER:PLAINTEXT,PLAINTEXT:PLAINTEXT,HOST:PLAINTEXT
      KAFKA_GROUP_INITIAL_REBALANCE_DELAY_MS: 0
      # Docker may stop the controllers first, and a controlled shutdown would then wait until the broker is killed.
      # Remove this line if you add brokers: they need a controlled shutdown to hand over their partitions.
      KAFKA_CONTROLLED_SHUTDOWN_ENABLE: "false"
      # With one broker, the internal topics can have only one replica.
      KAFKA_OFFSETS_TOPIC_REPLICATION_FACTOR: 1
      KAFKA_TRANSACTION_STATE_LOG_REPLICATION_FACTOR: 1
      KAFKA_TRANSACTION_STATE_LOG_MIN_ISR: 1
      KAFKA_SHARE_COORDINATOR_STATE_TOPIC_REPLICATION_FACTOR: 1
      KAFKA_SHARE_COORDINATOR_STATE_TOPIC_MIN_ISR: 1
    volumes: [broker:/var/lib/kafka, broker-program:/data]
  broker:
    <<: *kafka
    depends_on: {broker-format: {condition: service_completed_successfully}}
    environment: *broker # so that Compose recreates the broker when a setting changes
    # Without nocopy, Docker would give the new volume to root, and the first service could not write to it.
    volumes: [broker:/var/lib/kafka, "broker-program:/usr/local/bin:ro,nocopy"]
    ports: ["127.0.0.1:9092:9092"]
    healthcheck: # Kafka opens its ports when the controllers have unfenced it
      test: [CMD, bash, -c, "</dev/tcp/127.0.0.1/19092"]
      interval: 2s
      start_period: 5m

volumes:
  controller-1:
  controller-2:
  controller-3:
  broker:
  broker-program:
