# A patch for the StatefulSet controller of kubernetes.yaml, for a lost majority. See docs/containers.md.
# It leaves one pod, with the name and the volume of a controller but without its server. It recovers nothing itself.
spec:
  ordinals: {start: 0} # the number of the controller that has kept its volume
  replicas: 1
  # Kubernetes replaces the pod. Without the partition, it may create the new pod from the old template.
  updateStrategy: {type: RollingUpdate, rollingUpdate: {partition: 0}}
  template:
    spec:
      containers:
        - name: controller
          args: [status, --wait, --timeout, 24h] # keeps the pod alive: the image has no sleep
          livenessProbe: null
          readinessProbe: null
