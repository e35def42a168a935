# Three controllers and a broker. See docs/containers.md, also for the config map kafka-cluster with the cluster id.
apiVersion: v1
kind: Service
metadata: {name: kafka}
spec:
  clusterIP: None
  publishNotReadyAddresses: true # controllers must find each other before they are ready
  selector: {app: kafka}
---
apiVersion: v1
kind: Service
metadata: {name: broker}
spec:
  clusterIP: None
  selector: {app: broker}
---
apiVersion: v1
kind: ConfigMap
metadata: {name: kafka}
data:
  found: "true" # whether to create a new cluster; set it to "no" after the first start
  controller.sh: |
    set -e
    cat >/var/lib/kafka/server.properties <<END
    process.roles=controller
    node.id=${HOSTNAME##*-}
    listeners=CONTROLLER://$HOSTNAME.kafka:9093
    controller.listener.names=CONTROLLER
    controller.quorum.bootstrap.servers=kafka-0.kafka:9093,kafka-1.kafka:9093,kafka-2.kafka:9093
    controller.quorum.auto.join.enable=true
    log.dirs=/var/lib/kafka/data
    END
    role=--no-initial-controllers
    if [ "$HOSTNAME" = kafka-0 ] && [ "$FOUND" = true ]; then
      role=--standalone
    fi
    kstorage format --config /var/lib/kafka/server.properties --cluster-id "$CLUSTER_ID" $role --ignore-formatted
  broker.sh: |
    set -e
    cat >/var/lib/kafka/server.properties <<END
    process.roles=broker
    node.id=$((100 + ${HOSTNAME##*-}))
    listeners=PLAINTEXT://$HOSTNAME.broker:9092
    controller.listener.names=CONTROLLER
    controller.quorum.bootstrap.servers=kafka-0.kafka:9093,kafka-1.kafka:9093,kafka-2.kafka:9093
    log.dirs=/var/lib/kafka/data
    END
    kstorage format --config /var/lib/kafka/server.properties --cluster-id-from-quorum --ignore-formatted
---
apiVersion: apps/v1
kind: StatefulSet
metadata: {name: kafka}
spec:
  serviceName: kafka
  replicas: 3
  podManagementPolicy: Parallel # a controller is ready only when a majority runs
  selector: {matchLabels: {app: kafka}}
  template:
    metadata: {labels: {app: kafka}}
    spec:
      automountServiceAccountToken: false
      securityContext:
        runAsNonRoot: true
        runAsUser: 1000
        runAsGroup: 1000
        fsGroup: 1000
        seccompProfile: {type: RuntimeDefault}
      initContainers:
        - name: format
          image: kstorage:alpine
          securityContext: {allowPrivilegeEscalation: false, readOnlyRootFilesystem: true, capabilities: {drop: [ALL]}}
          command: [sh, /scripts/controller.sh]
          env:
            - name: CLUSTER_ID
              valueFrom: {configMapKeyRef: {name: kafka-cluster, key: id}}
            - name: FOUND
              valueFrom: {configMapKeyRef: {name: kafka, key: found}}
          volumeMounts:
            - {name: data, mountPath: /var/lib/kafka}
            - {name: scripts, mountPath: /scripts}
      containers:
        - name: kafka
          image: kstorage:alpine
          securityContext: {allowPrivilegeEscalation: false, readOnlyRootFilesystem: true, capabilities: {drop: [ALL]}}
          args: [start, --config, /var/lib/kafka/server.properties, --metrics-listen, ":9404"]
          ports: [{containerPort: 9093}, {containerPort: 9404}]
          livenessProbe: {httpGet: {path: /healthz, port: 9404}}
          readinessProbe: {httpGet: {path: /readyz, port: 9404}, periodSeconds: 2}
          volumeMounts:
            - {name: data, mountPath: /var/lib/kafka}
      volumes:
        - name: scripts
          configMap: {name: kafka}
  volumeClaimTemplates:
    - metadata: {name: data}
      spec: {accessModes: [ReadWriteOnce], resources: {requests: {storage: 1Gi}}}
---
apiVersion: apps/v1
kind: StatefulSet
metadata: {name: broker}
spec:
  serviceName: broker
  replicas: 1
  selector: {matchLabels: {app: broker}}
  template:
    metadata: {labels: {app: broker}}
    spec:
      automountServiceAccountToken: false
      securityContext:
        runAsNonRoot: true
        runAsUser: 1000
        runAsGroup: 1000
        fsGroup: 1000
        seccompProfile: {type: RuntimeDefault}
      initContainers:
        - name: format
          image: kstorage:alpine
          securityContext: {allowPrivilegeEscalation: false, readOnlyRootFilesystem: true, capabilities: {drop: [ALL]}}
          command: [sh, /scripts/broker.sh]
          volumeMounts:
            - {name: data, mountPath: /var/lib/kafka}
            - {name: scripts, mountPath: /scripts}
      containers:
        - name: broker
          image: kstorage:alpine
          securityContext: {allowPrivilegeEscalation: false, readOnlyRootFilesystem: true, capabilities: {drop: [ALL]}}
          args: [start, --config, /var/lib/kafka/server.properties, --metrics-listen, ":9404"]
          ports: [{containerPort: 9092}, {containerPort: 9404}]
          livenessProbe: {httpGet: {path: /healthz, port: 9404}}
          readinessProbe: {httpGet: {path: /readyz, port: 9404}, periodSeconds: 2}
          volumeMounts:
            - {name: data, mountPath: /var/lib/kafka}
      volumes:
        - name: scripts
          configMap: {name: kafka}
  volumeClaimTemplates:
    - metadata: {name: data}
      spec: {accessModes: [ReadWriteOnce], resources: {requests: {storage: 1Gi}}}
