# A controller and a broker, with volumes at the image's default directory.
name: setup
x-settings: &settings
  KAFKA_CONTROLLER_QUORUM_VOTERS: 1@controller:9093
  KAFKA_CONTROLLER_LISTENER_NAMES: CONTROLLER
  KAFKA_LISTENER_SECURITY_PROTOCOL_MAP: CONTROLLER:PLAINTEXT,INTERNAL:PLAINTEXT,HOST:PLAINTEXT
  KAFKA_INTER_BROKER_LISTENER_NAME: INTERNAL
  KAFKA_GROUP_INITIAL_REBALANCE_DELAY_MS: 0
  KAFKA_OFFSETS_TOPIC_NUM_PARTITIONS: 3
  KAFKA_OFFSETS_TOPIC_REPLICATION_FACTOR: 1
  CLUSTER_ID: q1Sh-9_ISia_zwGINzRvyQ
services:
  controller:
    image: confluentinc/cp-kafka:8.0.0
    environment:
      <<: *settings
      KAFKA_NODE_ID: 1
      KAFKA_PROCESS_ROLES: controller
      KAFKA_LISTENERS: CONTROLLER://:9093
    volumes:
      - controller:/var/lib/kafka/data
  broker:
    image: confluentinc/cp-kafka:8.0.0
    ports: ["127.0.0.1:9092:9092"]
    stop_grace_period: 2m
    environment:
      <<: *settings
      KAFKA_NODE_ID: 2
      KAFKA_PROCESS_ROLES: broker
      KAFKA_LISTENERS: INTERNAL://:19092,HOST://:9092
      KAFKA_ADVERTISED_LISTENERS: INTERNAL://broker:19092,HOST://localhost:9092
    volumes:
      - broker:/var/lib/kafka/data
volumes:
  controller:
  broker:
