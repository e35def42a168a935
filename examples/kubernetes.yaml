# Three kstorage controllers and three Kafka brokers, for Kubernetes 1.28 or newer. See docs/kubernetes.md.
apiVersion: v1
kind: Service
metadata: {name: controller}
spec:
  clusterIP: None
  publishNotReadyAddresses: true # the controllers must find each other to become ready
  selector: {app: controller}
---
apiVersion: apps/v1
kind: StatefulSet
metadata: {name: controller}
spec:
  serviceName: controller
  replicas: 3 # before you lower it, read "Scale the controllers" in docs/kubernetes.md
  podManagementPolicy: Parallel # a new cluster needs its first three controllers at the same time
  updateStrategy:
    type: OnDelete # a rolling update would not check whether the quorum can spare a node: see docs/kubernetes.md
    rollingUpdate: null # otherwise apply fails on a StatefulSet that has the default strategy
  ordinals: {start: 0} # lets apply undo the patch kubernetes-recover.yaml
  selector: {matchLabels: {app: controller}}
  template:
    metadata: {labels: {app: controller}}
    spec:
      automountServiceAccountToken: false
      enableServiceLinks: false # a Service named kafka would add KAFKA_* variables, which are read as settings
      securityContext:
        runAsNonRoot: true
        runAsUser: 1000
        runAsGroup: 1000
        fsGroup: 1000
        seccompProfile: {type: RuntimeDefault}
      topologySpreadConstraints: # if one machine had two controllers, its failure would stop the quorum
        - {topologyKey: kubernetes.io/hostname, maxSkew: 1, whenUnsatisfiable: DoNotSchedule,
           nodeTaintsPolicy: Honor, # otherwise pods stay Pending, because a tainted machine counts as an empty one
           labelSelector: {matchLabels: {app: controller}}}
        - {topologyKey: topology.kubernetes.io/zone, maxSkew: 1, whenUnsatisfiable: ScheduleAnyway,
           labelSelector: {matchLabels: {app: controller}}}
      containers:
        - name: controller
          image: kstorage:VERSION # replace this with the image in your registry
          imagePullPolicy: IfNotPresent
          args: [start, --auto, --config-from-env, --metrics-listen, ":9404"]
          env:
            - name: KAFKA_NODE_ID
              valueFrom: {fieldRef: {fieldPath: "metadata.labels['apps.kubernetes.io/pod-index']"}}
            - {name: KAFKA_PROCESS_ROLES, value: controller}
            - {name: KAFKA_LISTENERS, value: "CONTROLLER://:9093"}
            - {name: KAFKA_ADVERTISED_LISTENERS, value: "CONTROLLER://controller-$(KAFKA_NODE_ID).controller:9093"}
            - {name: KAFKA_CONTROLLER_LISTENER_NAMES, value: CONTROLLER}
            - name: KAFKA_CONTROLLER_QUORUM_BOOTSTRAP_SERVERS
              value: controller-0.controller:9093,controller-1.controller:9093,controller-2.controller:9093
            - {name: KAFKA_CONTROLLER_QUORUM_AUTO_JOIN_ENABLE, value: "true"}
            - {name: KAFKA_LOG_DIRS, value: /var/lib/kafka/log}
            # The active controller applies these defaults to new topics.
            - {name: KAFKA_DEFAULT_REPLICATION_FACTOR, value: "3"}
            - {name: KAFKA_MIN_INSYNC_REPLICAS, value: "2"}
            - name: KSTORAGE_BOOTSTRAP_CONTROLLER # for kubectl exec
              value: $(KAFKA_CONTROLLER_QUORUM_BOOTSTRAP_SERVERS)
          ports: [{containerPort: 9093}, {containerPort: 9404}]
          resources: {requests: {cpu: 250m, memory: 256Mi}}
          livenessProbe: {httpGet: {path: /healthz, port: 9404}}
          # A new pod has a new address, but the DNS and Java each cache the old one for 30 seconds. If an update or a
          # drain replaced the next pods meanwhile, a broker might reach no controller, and be fenced. So the pod
          # becomes ready only after a minute. minReadySeconds cannot do this, because Kubernetes 1.28 ignores it with
          # podManagementPolicy: Parallel.
          readinessProbe: {httpGet: {path: /readyz, port: 9404}, initialDelaySeconds: 60, periodSeconds: 2}
          securityContext: {allowPrivilegeEscalation: false, readOnlyRootFilesystem: true, capabilities: {drop: [ALL]}}
          volumeMounts: [{name: data, mountPath: /var/lib/kafka}]
  volumeClaimTemplates:
    - metadata: {name: data} # for up to 4 GiB of metadata log and four snapshots
      spec: {accessModes: [ReadWriteOnce], resources: {requests: {storage: 10Gi}}}
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata: {name: controller}
spec: {maxUnavailable: 1, selector: {matchLabels: {app: controller}}}
---
apiVersion: v1
kind: Service
metadata: {name: broker}
spec:
  clusterIP: None
  # A broker leads partitions before its probe passes, so clients must already find it. Java caches a failed lookup.
  publishNotReadyAddresses: true
  selector: {app: broker}
---
apiVersion: apps/v1
kind: StatefulSet
metadata: {name: broker}
spec:
  serviceName: broker
  replicas: 3 # Kafka's internal topics need three
  podManagementPolicy: Parallel # a broker with a new volume may wait for the others
  updateStrategy:
    type: OnDelete # a rolling update would stop the next broker before the replicas of this one have caught up
    rollingUpdate: null # otherwise apply fails on a StatefulSet that has the default strategy
  selector: {matchLabels: {app: broker}}
  template:
    metadata: {labels: {app: broker}}
    spec:
      automountServiceAccountToken: false
      enableServiceLinks: false
      terminationGracePeriodSeconds: 120
      securityContext:
        runAsNonRoot: true
        runAsUser: 1000
        runAsGroup: 1000
        fsGroup: 1000
        seccompProfile: {type: RuntimeDefault}
      topologySpreadConstraints: # if one machine had two replicas, its failure would stop writes with acks=all
        - {topologyKey: kubernetes.io/hostname, maxSkew: 1, whenUnsatisfiable: DoNotSchedule, nodeTaintsPolicy: Honor,
           labelSelector: {matchLabels: {app: broker}}}
        - {topologyKey: topology.kubernetes.io/zone, maxSkew: 1, whenUnsatisfiable: ScheduleAnyway,
           labelSelector: {matchLabels: {app: broker}}}
      initContainers:
        - name: format
          image: kstorage:VERSION # replace this with the image in your registry
          imagePullPolicy: IfNotPresent
          args: [format, --auto, --timeout, 1h, --config-from-env, --write-config, /config/server.properties,
                 --write-program, /program/kstorage]
          env:
            - name: INDEX
              valueFrom: {fieldRef: {fieldPath: "metadata.labels['apps.kubernetes.io/pod-index']"}}
            - name: NAMESPACE
              valueFrom: {fieldRef: {fieldPath: metadata.namespace}}
            - {name: KAFKA_NODE_ID, value: "10$(INDEX)"}
            - {name: KAFKA_PROCESS_ROLES, value: broker}
            - {name: KAFKA_LISTENERS, value: "PLAINTEXT://:9092"}
            - {name: KAFKA_ADVERTISED_LISTENERS, value: "PLAINTEXT://broker-$(INDEX).broker.$(NAMESPACE).svc:9092"}
            - {name: KAFKA_CONTROLLER_LISTENER_NAMES, value: CONTROLLER}
            - name: KAFKA_CONTROLLER_QUORUM_BOOTSTRAP_SERVERS
              value: controller-0.controller:9093,controller-1.controller:9093,controller-2.controller:9093
            # Do not use /var/lib/kafka/data: Kafka's image declares a volume there, which would hide the data.
            - {name: KAFKA_LOG_DIRS, value: /var/lib/kafka/log}
            # By default, a broker exits after a minute if the controllers have no leader. Keep it running for an hour,
            # because a recovery may need to copy its metadata with kubectl exec, which needs a running container.
            - {name: KAFKA_INITIAL_BROKER_REGISTRATION_TIMEOUT_MS, value: "3600000"}
            # Keep these the same as on the controllers. A broker reports its own values to clients, and can use them
            # for a topic that it creates.
            - {name: KAFKA_DEFAULT_REPLICATION_FACTOR, value: "3"}
            - {name: KAFKA_MIN_INSYNC_REPLICAS, value: "2"}
          # In a large cluster, format needs more memory than this. It has no limit, so it can use the 2 GiB that the
          # pod requests for Kafka.
          resources: {requests: {cpu: 100m, memory: 128Mi}}
          securityContext: {allowPrivilegeEscalation: false, readOnlyRootFilesystem: true, capabilities: {drop: [ALL]}}
          volumeMounts:
            - {name: data, mountPath: /var/lib/kafka}
            - {name: config, mountPath: /config}
            - {name: program, mountPath: /program}
      containers:
        - name: broker
          image: apache/kafka:4.4.0
          # When Kafka exits, the kubelet restarts only this container. So it runs format --auto again, with the copy of
          # kstorage from the init container. The trap lets the kubelet stop the container while that check waits.
          # If the check refuses, the sleep keeps the container running, for a repair with kubectl exec.
          command:
            - bash
            - -c
            - |
              trap 'exit 1' TERM
              kstorage format --auto --timeout 1h /config/server.properties &
              wait $! && exec /opt/kafka/bin/kafka-server-start.sh /config/server.properties
              sleep 300 &
              wait $!
              exit 1
          # Kafka's settings belong in the init container, but their secrets belong here. If a setting has
          # ${env:BROKER_PW}, define BROKER_PW in this list: see "Give Kafka a password" in docs/kubernetes.md.
          env:
            # The image has an archive of classes, with which the JVM starts faster.
            - {name: KAFKA_JVM_PERFORMANCE_OPTS, value: "-XX:SharedArchiveFile=/opt/kafka/kafka.jsa"}
          ports: [{containerPort: 9092}]
          resources: {requests: {cpu: 500m, memory: 2Gi}} # a heap of 1 GiB, and the page cache
          # Kafka opens its port when it is unfenced. There is no liveness probe, because that would kill a broker
          # that is still recovering its logs.
          # The delay lets clients find the new address before the next broker stops. The broker's replicas may need
          # longer to catch up.
          readinessProbe: {tcpSocket: {port: 9092}, initialDelaySeconds: 60, periodSeconds: 2}
          securityContext: {allowPrivilegeEscalation: false, capabilities: {drop: [ALL]}}
          volumeMounts:
            - {name: data, mountPath: /var/lib/kafka}
            - {name: config, mountPath: /config}
            - {name: program, mountPath: /usr/local/bin, readOnly: true}
      volumes: [{name: config, emptyDir: {}}, {name: program, emptyDir: {}}]
  volumeClaimTemplates:
    - metadata: {name: data} # for the topics, and the broker's copy of the metadata log
      spec: {accessModes: [ReadWriteOnce], resources: {requests: {storage: 20Gi}}}
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata: {name: broker}
spec: {maxUnavailable: 1, selector: {matchLabels: {app: broker}}}
