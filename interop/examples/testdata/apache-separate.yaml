# A controller and two brokers with their data in /tmp.
name: setup
x-settings: &settings
  KAFKA_CONTROLLER_QUORUM_VOTERS: 1@kafka:9093
  KAFKA_CONTROLLER_LISTENER_NAMES: CONTROLLER
  KAFKA_LISTENER_SECURITY_PROTOCOL_MAP: CONTROLLER:PLAINTEXT,INTERNAL:PLAINTEXT,HOST:PLAINTEXT
  KAFKA_INTER_BROKER_LISTENER_NAME: INTERNAL
  KAFKA_GROUP_INITIAL_REBALANCE_DELAY_MS: 0
  KAFKA_OFFSETS_TOPIC_NUM_PARTITIONS: 3
  CLUSTER_ID: q1Sh-9_ISia_zwGINzRvyQ
  KAFKA_LOG_DIRS: /tmp/kraft-combined-logs
  KAFKA_OFFSETS_TOPIC_REPLICATION_FACTOR: 2
services:
  kafka:
    image: apache/kafka:4.4.0
    environment:
      <<: *settings
      KAFKA_NODE_ID: 1
      KAFKA_PROCESS_ROLES: controller
      KAFKA_LISTENERS: CONTROLLER://:9093
  kafka-2:
    image: apache/kafka:4.4.0
    depends_on: {kafka: {condition: service_started}}
    hostname: kafka-2
    ports: ["127.0.0.1:9092:9092"]
    environment:
      <<: *settings
      KAFKA_NODE_ID: 2
      KAFKA_PROCESS_ROLES: broker
      KAFKA_LISTENERS: INTERNAL://:19092,HOST://:9092
      KAFKA_ADVERTISED_LISTENERS: INTERNAL://kafka-2:19092,HOST://localhost:9092
  kafka-3:
    image: apache/kafka:4.4.0
    depends_on: {kafka: {condition: service_started}}
    hostname: kafka-3
    ports: ["127.0.0.1:19092:9092"]
    environment:
      <<: *settings
      KAFKA_NODE_ID: 3
      KAFKA_PROCESS_ROLES: broker
      KAFKA_LISTENERS: INTERNAL://:19092,HOST://:9092
      KAFKA_ADVERTISED_LISTENERS: INTERNAL://kafka-3:19092,HOST://localhost:19092
